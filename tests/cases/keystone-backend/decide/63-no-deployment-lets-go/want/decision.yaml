Finalized: []
