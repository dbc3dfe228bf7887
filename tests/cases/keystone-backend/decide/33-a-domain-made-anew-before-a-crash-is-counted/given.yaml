status: {domainLost: true, domainRenewals: 1}
