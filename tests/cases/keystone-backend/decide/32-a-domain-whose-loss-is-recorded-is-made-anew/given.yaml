status: {domainLost: true}
lookup: {own: null, named: null}
