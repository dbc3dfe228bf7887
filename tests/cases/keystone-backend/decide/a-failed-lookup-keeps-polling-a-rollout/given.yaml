lookup: {unknown: "login at Keystone: Keystone answered 401"}
mount: {rolled_out: false}
