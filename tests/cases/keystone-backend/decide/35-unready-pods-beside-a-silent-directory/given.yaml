mount: {rolled_out: false, replaced: true}
directory: {status: 'False', reason: AddressUnreachable, message: no answer}
