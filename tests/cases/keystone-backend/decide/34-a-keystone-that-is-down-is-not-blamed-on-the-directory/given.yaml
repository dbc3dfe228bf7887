mount: {rolled_out: false, replaced: true}
keystone: {trouble: 'DeploymentReady: 0 of 1 replicas are ready'}
directory: {status: 'True', reason: DirectoryAnswers, message: it answers}
