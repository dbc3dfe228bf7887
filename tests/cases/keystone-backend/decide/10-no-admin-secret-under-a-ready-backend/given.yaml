case: P3
adminFault: admin Secret keystone-admin does not exist
lookup: null
metadata: {generation: 1}
