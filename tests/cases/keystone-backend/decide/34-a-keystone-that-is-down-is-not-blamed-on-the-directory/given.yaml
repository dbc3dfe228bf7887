mount: {rolled_out: false, replaced: true}
keystone: {not_ready_message: 'DeploymentReady: 0 of 1 replicas are ready'}
directory: {status: 'True', reason: DirectoryAnswers, message: it answers}
