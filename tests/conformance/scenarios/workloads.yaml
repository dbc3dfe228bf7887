cases:
- case: Deployments
  steps:
  - {do: CREATE deployments/a, body: &d {spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}]}}}}}
  - {do: GET deployments/a}
  - {do: GET deployments/a/scale}
  - {do: GET deployments/a/status}
  - {do: CREATE deployments/b, body: {spec: {replicas: 0, strategy: {type: Recreate}, selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: "i:v1", ports: [{containerPort: 80}], env: [{name: X, value: y}, {name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}], readinessProbe: {httpGet: {path: /, port: 80}}, livenessProbe: {tcpSocket: {port: 80}}, startupProbe: {exec: {command: ["true"]}}, resources: {limits: {cpu: 500m, memory: 1Gi}}, volumeMounts: [{name: v, mountPath: /v}]}], initContainers: [{name: i, image: i, restartPolicy: Always}], volumes: [{name: v, secret: {secretName: s}}, {name: w, configMap: {name: c, items: [{key: a, path: b}]}}, {name: x, emptyDir: {}}, {name: y, projected: {sources: [{serviceAccountToken: {path: t}}, {downwardAPI: {items: [{path: l, fieldRef: {fieldPath: metadata.labels}}]}}]}}, {name: z, hostPath: {path: /tmp}}, {name: p, persistentVolumeClaim: {claimName: q}}], securityContext: {runAsUser: 5}}}}}, name: everything in a pod is defaulted}
  - {do: CREATE deployments/c, body: {spec: {}}}
  - {do: CREATE deployments/c, body: {}}
  - {do: CREATE deployments/c, body: {spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: b}}, spec: {containers: [{name: c, image: i}]}}}}, name: selector and template differ}
  - {do: CREATE deployments/c, body: {spec: {selector: {}, template: {metadata: {labels: {app: b}}, spec: {containers: [{name: c, image: i}]}}}}, name: an empty selector}
  - {do: "CREATE deployments/c-${i}", body: {spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: "${item}"}}}, each: [{}, {containers: []}, {containers: [{}]}, {containers: [{name: A, image: i}]}, {containers: [{name: c}]}, {containers: [{name: c, image: i}, {name: c, image: i}]}, {containers: [{name: c, image: " i"}]}, {containers: [{name: c, image: i, imagePullPolicy: Odd}]}, {restartPolicy: Never, containers: [{name: c, image: i}]}, {restartPolicy: Odd, containers: [{name: c, image: i}]}, {dnsPolicy: Odd, containers: [{name: c, image: i}]}, {terminationGracePeriodSeconds: -1, containers: [{name: c, image: i}]}, {activeDeadlineSeconds: 5, containers: [{name: c, image: i}]}]}
  - {do: "CREATE deployments/c-${i}", body: {spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: ["${item}"]}}}}, each: [{name: c, image: i, ports: [{containerPort: 0}]}, {name: c, image: i, ports: [{containerPort: 80, name: A_B}]}, {name: c, image: i, ports: [{containerPort: 80, name: a}, {containerPort: 81, name: a}]}, {name: c, image: i, env: [{name: ""}]}, {name: c, image: i, env: [{name: a=b}]}, {name: c, image: i, env: [{name: A, value: b, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]}, {name: c, image: i, env: [{name: A, valueFrom: {}}]}, {name: c, image: i, env: [{name: A, valueFrom: {fieldRef: {fieldPath: spec.odd}}}]}, {name: c, image: i, volumeMounts: [{name: none, mountPath: /x}]}, {name: c, image: i, volumeMounts: [{name: none}]}, {name: c, image: i, resources: {limits: {cpu: lots}}}, {name: c, image: i, resources: {requests: {cpu: "2"}, limits: {cpu: "1"}}}, {name: c, image: i, resources: {limits: {cpu: -1}}}, {name: c, image: i, readinessProbe: {}}, {name: c, image: i, readinessProbe: {httpGet: {port: 0}}}, {name: c, image: i, readinessProbe: {httpGet: {port: 80}, tcpSocket: {port: 80}}}, {name: c, image: i, readinessProbe: {tcpSocket: {port: 80}, periodSeconds: -1}}, {name: c, image: i, livenessProbe: {tcpSocket: {port: 80}, successThreshold: 2}}, {name: c, image: i, lifecycle: {preStop: {}}}]}
  - {do: "CREATE deployments/c-${i}", body: {spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}], volumes: ["${item}"]}}}}, each: [{name: A}, {name: v}, {name: v, secret: {}}, {name: v, configMap: {}}, {name: v, secret: {secretName: s}, emptyDir: {}}, {name: v, persistentVolumeClaim: {}}, {name: v, hostPath: {}}, {name: v, hostPath: {path: /a/../b}}, {name: v, secret: {secretName: s, defaultMode: 512}}, {name: v, configMap: {name: c, items: [{key: "", path: ""}]}}, {name: v, configMap: {name: c, items: [{key: a, path: ../x}]}}, {name: v, projected: {sources: []}}]}
  - {do: CREATE deployments/c, body: {spec: {"replicas": -1, selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}]}}}}}
  - {do: "CREATE deployments/c-${i}", body: {spec: {strategy: "${item}", selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}]}}}}, each: [{type: Odd}, {type: Recreate, rollingUpdate: {maxSurge: 1}}, {rollingUpdate: {maxSurge: 0, maxUnavailable: 0}}, {rollingUpdate: {maxSurge: x}}, {rollingUpdate: {maxUnavailable: 101%}}]}
  - {do: CREATE deployments/c, body: {spec: {progressDeadlineSeconds: 5, minReadySeconds: 10, revisionHistoryLimit: -1, selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}]}}}}}
  - {do: MERGE deployments/a, body: {spec: {selector: {matchLabels: {app: z}}}}, name: the selector is immutable}
  - {do: MERGE deployments/a, body: {spec: {replicas: 3}}}
  - {do: MERGE deployments/a, body: {metadata: {labels: {x: y}}}, name: labels do not change the generation}
  - {do: STRATEGIC deployments/a, body: {spec: {template: {spec: {containers: [{name: c, image: j}, {name: e, image: k}]}}}}}
  - {do: STRATEGIC deployments/a, body: {spec: {template: {spec: {containers: [{name: e, $patch: delete}]}}}}}
  - {do: MERGE deployments/a/status, body: {status: {replicas: 3, readyReplicas: 2, observedGeneration: 2, conditions: [{type: Available, status: "False", reason: R, message: m, lastTransitionTime: "2020-01-01T00:00:00Z", lastUpdateTime: "2020-01-01T00:00:00Z"}]}}}
  - {do: MERGE deployments/a/status, body: {status: {readyReplicas: 9}}, name: more ready than there are}
  - {do: MERGE deployments/a/status, body: {spec: {replicas: 9}, metadata: {labels: {from: status}}}, name: a status write changes no spec}
  - {do: MERGE deployments/a, body: {status: {replicas: 7}}, name: a spec write changes no status}
  - {do: MERGE deployments/a/scale, body: {spec: {replicas: 5}}}
  - {do: PUT deployments/a/scale, body: {apiVersion: autoscaling/v1, kind: Scale, metadata: {name: a, namespace: "${ns}"}, spec: {replicas: 2}}, exact: true}
  - {do: MERGE deployments/a/scale, body: {spec: {replicas: -1}}}
  - {do: PUT deployments/a/scale, body: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, exact: true}
  - {do: GET deployments/none/scale}
  - {do: PUT deployments/a, body: *d, name: a replace without version}
- case: ReplicaSets
  steps:
  - {do: CREATE replicasets/a, body: {spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}]}}}}}
  - {do: MERGE replicasets/a/scale, body: {spec: {replicas: 2}}}
  - {do: MERGE replicasets/a, body: {spec: {selector: {matchLabels: {app: z}}}}}
  - {do: CREATE replicasets/b, body: {spec: {}}}
- case: Pods
  steps:
  - {do: CREATE pods/a, body: {spec: {containers: [{name: c, image: i}]}}}
  - {do: CREATE pods/b, body: {spec: {containers: []}}}
  - {do: MERGE pods/a, body: {spec: {containers: []}}}
  - {do: STRATEGIC pods/a, body: {spec: {containers: [{name: c, image: j}]}}, name: the image may change}
  - {do: STRATEGIC pods/a, body: {spec: {containers: [{name: c, command: [x]}]}}, name: the command may not, but: [message, "cause messages*"]}
  - {do: STRATEGIC pods/a/status, body: {status: {phase: Running, podIP: 127.0.0.9, conditions: [{type: Ready, status: "True"}]}}}
  - {do: STRATEGIC pods/a/status, body: {status: {conditions: [{type: Initialized, status: "True"}]}}, name: conditions merge by type}
  - {do: "GET pods?fieldSelector=status.phase=Running,metadata.name=a", at: [items.0.metadata.name]}
  - {do: "GET pods?fieldSelector=spec.nodeName=x", at: [items]}
  - {do: "DELETE pods/a?gracePeriodSeconds=0", name: delete now, body: {apiVersion: v1, kind: DeleteOptions, gracePeriodSeconds: 0}, exact: true}
  - {do: GET pods/a/log, but: [message]}
  - {do: CREATE pods/d, body: {spec: {initContainers: [{name: i, image: i, resources: {requests: {ephemeral-storage: 1500m}}}], containers: [{name: c, image: i, resources: {limits: {memory: 100m, cpu: 100m}, requests: {memory: "0.5"}}}]}}, name: bytes in fractions}
- case: bindings of pods
  steps:
  - {do: CREATE pods/a, body: {spec: {containers: [{name: c, image: i}]}}}
  - {do: POST pods/a/binding, body: {apiVersion: v1, kind: Binding, metadata: {name: a}, target: {kind: Pod, name: x}}, exact: true, name: to a pod}
  - {do: POST pods/a/binding, body: {apiVersion: v1, kind: Binding, metadata: {name: a}, target: {kind: Node}}, exact: true, name: to nothing}
  - {do: POST pods/a/binding, body: {apiVersion: v1, kind: Binding, metadata: {name: a, uid: other}, target: {kind: Node, name: n}}, exact: true, name: another uid}
  - {do: "POST pods/a/binding?dryRun=All", body: {apiVersion: v1, kind: Binding, metadata: {name: a}, target: {kind: Node, name: n}}, exact: true, name: a dry run}
  - {do: GET pods/a, at: [spec.nodeName, status.conditions]}
  - {do: POST pods/a/binding, body: {apiVersion: v1, kind: Binding, metadata: {name: a, annotations: {a: b}}, target: {kind: Node, name: n}}, exact: true}
  - {do: GET pods/a}
  - {do: POST pods/a/binding, body: {apiVersion: v1, kind: Binding, metadata: {name: a}, target: {kind: Node, name: m}}, exact: true, name: a second time}
  - {do: POST pods/none/binding, body: {apiVersion: v1, kind: Binding, metadata: {name: none}, target: {kind: Node, name: m}}, exact: true}
  - {do: GET pods/a/binding}
- case: Jobs
  steps:
  - {do: CREATE jobs/a, body: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}
  - {do: CREATE jobs/b, body: {spec: {template: {spec: {containers: [{name: c, image: i}]}}}}, name: restartPolicy must be said}
  - {do: CREATE jobs/b, body: {spec: {template: {spec: {restartPolicy: Always, containers: [{name: c, image: i}]}}}}}
  - {do: CREATE jobs/b, body: {spec: {backoffLimit: -1, parallelism: -1, completions: -1, activeDeadlineSeconds: -1, ttlSecondsAfterFinished: -1, template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}
  - {do: CREATE jobs/b, body: {spec: {completionMode: Indexed, template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}
  - {do: CREATE jobs/b, body: {spec: {selector: {matchLabels: {a: b}}, template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}, name: a selector of one's own}
  - {do: STRATEGIC jobs/a, body: {spec: {template: {spec: {containers: [{name: c, image: j}]}}}}, name: the template is immutable, but: [message, "cause messages*"]}
  - {do: MERGE jobs/a, body: {spec: {completions: 5}}}
  - {do: MERGE jobs/a, body: {spec: {parallelism: 2, backoffLimit: 3, ttlSecondsAfterFinished: 5}}}
  - {do: MERGE jobs/a, body: {spec: {suspend: true}}}
  - {do: MERGE jobs/a, body: {spec: {selector: {matchLabels: {a: b}}}}}
  - {do: MERGE jobs/a/status, body: {status: {active: 1, startTime: "2020-01-01T00:00:00Z"}}}
  - {do: DELETE jobs/a, but: [object]}
- case: CronJobs
  steps:
  - {do: CREATE cronjobs/a, body: {spec: {schedule: "*/5 * * * *", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}}
  - {do: "CREATE cronjobs/b-${i}", body: {spec: {schedule: "${item}", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}, each: ["", "* * * *", "61 * * * *", "x", "@every 5m", "CRON_TZ=UTC 0 0 * * *", "@hourlyish", "* * * * * *", "5-1 * * * *", "*/0 * * * *", "0 0 31 2 *"], but: [message, "cause messages*"]}
  - {do: "CREATE cronjobs/c-${i}", body: {spec: {schedule: "${item}", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}, each: ["@hourly", "0 0 * * sun", "0 0 1 jan *", "0,30 */2 1-5 * 1-5"], at: [spec.schedule]}
  - {do: "CREATE cronjobs/d-${i}", body: {spec: {schedule: "@daily", timeZone: "${item}", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}, each: [Europe/Berlin, Mars/Base, "", Local, Etc/UTC], at: [spec.timeZone]}
  - {do: CREATE cronjobs/e, body: {spec: {schedule: "@daily", concurrencyPolicy: Odd, startingDeadlineSeconds: -1, successfulJobsHistoryLimit: -1, failedJobsHistoryLimit: -1, jobTemplate: {spec: {template: {spec: {restartPolicy: Always, containers: [{name: c, image: i}]}}}}}}, name: several errors at once}
  - {do: CREATE cronjobs/xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx, body: {spec: {schedule: "@daily", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}, name: a name too long for its Jobs}
  - {do: MERGE cronjobs/a, body: {spec: {suspend: true, schedule: "0 0 * * *"}}}
  - {do: MERGE cronjobs/a/status, body: {status: {lastScheduleTime: "2020-01-01T00:00:00Z"}}}
- case: ports that stand twice
  steps:
  - do: "CREATE deployments/a-${i}"
    body: {spec: {selector: {matchLabels: {app: a}}, template: {metadata: {labels: {app: a}}, spec: {containers: "${item}"}}}}
    at: kind
    each:
    - [{name: c, image: i, ports: [{containerPort: 80}, {containerPort: 80}, {containerPort: 80}]}]
    - [{name: c, image: i, ports: [{containerPort: 80}, {containerPort: 80, protocol: UDP}]}]
    - [{name: c, image: i, ports: [{containerPort: 80}]}, {name: d, image: i, ports: [{containerPort: 80}]}]
    - [{name: c, image: i, ports: [{containerPort: 80, hostPort: 81}, {containerPort: 80, hostPort: 82}]}]
