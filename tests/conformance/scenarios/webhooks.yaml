cases:
- case: validating webhooks
  crd: {status: {}, schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}, status: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}
  hooks:
    allow: {}
    deny: {allowed: false}
    words: {allowed: false, message: no such luck, code: 418, reason: Odd}
    invalid: {allowed: false, message: bad, code: 422, reason: Invalid, causes: [{reason: FieldValueInvalid, message: is bad, field: spec.a}]}
    warn: {warnings: [careful, "it is \"late\""]}
    denywarn: {allowed: false, message: "no", warnings: [careful]}
  steps:
  - {do: "CREATE validatingwebhookconfigurations/${ns}", body: &v {webhooks: [{name: allow.example.test, clientConfig: {url: "${hook}/deny", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE, UPDATE, DELETE], resources: [things, things/status]}], sideEffects: None, admissionReviewVersions: [v1]}]}}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 400}, name: the webhook is at work}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/allow"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 201}, name: it allows now}
  - {hook: allow, but: ["*"]}
  - {do: CREATE things/a, body: {spec: {a: x}}}
  - {hook: allow, name: what was asked at creation, at: "0"}
  - {do: MERGE things/a, body: {spec: {a: y}}}
  - {hook: allow, name: what was asked at update}
  - {do: MERGE things/a/status, body: {status: {s: y}}}
  - {hook: allow, name: what was asked at status}
  - {do: APPLY things/b, body: {spec: {a: x}}}
  - {hook: allow, name: what was asked at apply}
  - {do: POST things, body: {metadata: {generateName: gen-}}}
  - {hook: allow, name: what was asked with generateName, at: [0.name, 0.object.metadata.generateName]}
  - {do: DELETE things/a}
  - {hook: allow, name: what was asked at deletion}
  - {do: CREATE things/c, body: {}, as: alice, groups: ["system:masters"]}
  - {hook: allow, name: who asked, at: [0.userInfo]}
  - {do: "CREATE things/d?dryRun=All", body: {}}
  - {hook: allow, name: dry run, at: [0.dryRun, 0.options]}
  - {do: GET things/b, at: kind}
  - {hook: allow, name: reads are not asked about}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/deny"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 400}, name: denied without words}
  - {do: MERGE things/b, body: {spec: {a: z}}, name: an update is denied}
  - {do: DELETE things/b, name: a deletion is denied}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/words"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 418}, name: denied with words}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/invalid"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 422}, name: denied with causes}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/denywarn"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {message: 'admission webhook "allow.example.test" denied the request: no'}, name: denied with a warning}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/warn"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 201}, name: warned}
- case: mutating webhooks
  crd: {schema: {type: object, properties: {spec: {type: object, properties: {a: {type: string}, d: {type: string, default: D}, n: {type: integer, maximum: 5}}}}}}
  hooks:
    add: {patch: [{op: add, path: /metadata/labels, value: {added: "yes"}}]}
    default: {patch: [{op: add, path: /spec, value: {a: from-hook, unknown: x}}]}
    invalid: {patch: [{op: add, path: /spec, value: {n: 9}}]}
    broken: {patch: [{op: remove, path: /none}]}
    nopatch: {patch: [], warnings: [nopatch]}
    oddtype: {patch: [], patchType: MergePatch}
    name: {patch: [{op: replace, path: /metadata/name, value: other}]}
  steps:
  - {do: "CREATE mutatingwebhookconfigurations/${ns}", body: {webhooks: [{name: add.example.test, clientConfig: {url: "${hook}/add", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: ["*"], operations: ["*"], resources: [things]}], sideEffects: None, admissionReviewVersions: [v1]}]}}
  - {do: "CREATE things/x?dryRun=All", body: {spec: {}}, until: {metadata.labels.added: "yes"}}
  - {do: CREATE things/a, body: {spec: {}}}
  - {hook: add, name: defaults come before the webhook, at: "0.object.spec"}
  - {do: APPLY things/b, body: {spec: {a: x}}}
  - {do: APPLY things/b, body: {spec: {a: x}}}
  - {do: "JSON mutatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/default"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {spec.a: from-hook}, name: what the hook adds is pruned and defaulted}
  - {do: "JSON mutatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/invalid"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 422}, name: what the hook adds is validated}
  - {do: "JSON mutatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/broken"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500}, name: a patch that cannot be done}
  - {do: "JSON mutatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/oddtype"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 201}, name: another type of patch}
  - {do: "JSON mutatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/nopatch"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {warns: nopatch}, name: an empty patch}
- case: several webhooks, and asking again
  crd: {schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}
  hooks:
    one: {patch: [{op: add, path: /spec/one, value: "1"}]}
    two: {patch: [{op: add, path: /spec/two, value: "2"}]}
    see: {warnings: [seen]}
    never: {allowed: false, message: first}
    nope: {allowed: false, message: second}
  steps:
  - {do: "CREATE mutatingwebhookconfigurations/${ns}", body: {webhooks: [{name: one.example.test, reinvocationPolicy: IfNeeded, clientConfig: {url: "${hook}/one", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: ["*"], operations: ["*"], resources: [things]}], sideEffects: None, admissionReviewVersions: [v1]}, {name: two.example.test, clientConfig: {url: "${hook}/two", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: ["*"], operations: ["*"], resources: [things]}], sideEffects: None, admissionReviewVersions: [v1]}]}, at: kind}
  - {do: "CREATE validatingwebhookconfigurations/${ns}", body: {webhooks: [{name: see.example.test, clientConfig: {url: "${hook}/see", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: ["*"], operations: ["*"], resources: [things]}], sideEffects: None, admissionReviewVersions: [v1]}]}, at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {spec: {}}, until: {spec.two: "2", warns: seen}, at: spec}
  - {hook: one, but: ["*"]}
  - {hook: two, but: ["*"]}
  - {hook: see, but: ["*"]}
  - {do: "CREATE things/a", body: {spec: {}}}
  - {hook: one, name: asked twice, at: [0.object.spec, 1.object.spec, 2]}
  - {hook: two, name: asked once, at: [0.object.spec, 1]}
  - {hook: see, name: validation sees the result, at: [0.object.spec]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/never"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {spec: {}}, until: {status: 400}}
- case: what is matched
  crd: {schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}
  hooks: {deny: {allowed: false, message: denied}}
  steps:
  - {do: "CREATE validatingwebhookconfigurations/${ns}", body: {webhooks: [{name: deny.example.test, matchConditions: [{name: only-red, expression: "has(object.spec.color) && object.spec.color == 'red'"}, {name: not-alice, expression: "request.userInfo.username != 'alice'"}], objectSelector: {matchExpressions: [{key: skip, operator: DoesNotExist}]}, namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: "${ns}"}}, clientConfig: {url: "${hook}/deny", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE], resources: [things], scope: Namespaced}], sideEffects: NoneOnDryRun, admissionReviewVersions: [v1]}]}}
  - {do: "CREATE things/x?dryRun=All", body: {spec: {color: red}}, until: {status: 400}, name: matched}
  - {do: "CREATE things/x?dryRun=All", body: {spec: {color: blue}}, name: a condition is false}
  - {do: "CREATE things/x?dryRun=All", body: {metadata: {labels: {skip: ""}}, spec: {color: red}}, name: the object is not selected}
  - {do: "CREATE things/x?dryRun=All", body: {spec: {color: red}}, as: alice, groups: ["system:masters"], name: the user is not matched}
  - {do: "CREATE things/a", body: {spec: {color: blue}}, at: kind}
  - {do: "MERGE things/a", body: {spec: {color: red}}, at: kind, name: updates are not matched}
  - {do: "CREATE namespaces/${ns}-y", body: {}, at: kind}
  - {do: CREATE things/a, namespace: "${ns}-y", body: {spec: {color: red}}, at: kind, name: the namespace is not selected, until: {status: 201}}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/matchConditions/0/expression, value: "object.spec.none == 'x'"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {spec: {}}, until: {status: [403, 500]}, name: a condition that fails, but: [message]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: add, path: /webhooks/0/failurePolicy, value: Ignore}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {spec: {}}, until: {status: 201}, name: a condition that fails is ignored}
- case: webhooks that fail
  crd: {schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}
  hooks:
    slow: {delay: 5}
    http500: {status: 500, raw: oops}
    nojson: {raw: not json}
    uid: {uid: other}
    noresponse: {omit: [], review: {response: null}}
    version: {review: {apiVersion: admission.k8s.io/v9}}
    kind: {review: {kind: Odd}}
    noallowed: {omit: [allowed]}
    patchonvalidate: {patch: [{op: add, path: /spec/x, value: y}]}
  steps:
  - {do: "CREATE validatingwebhookconfigurations/${ns}", body: {webhooks: [{name: f.example.test, timeoutSeconds: 10, clientConfig: {url: "${hook}/http500", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE], resources: [things]}], sideEffects: None, admissionReviewVersions: [v1]}]}, at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500}, name: the hook answers 500}
  - {do: "MERGE validatingwebhookconfigurations/${ns}", body: &bad {webhooks: [{name: g.example.test, timeoutSeconds: 1, clientConfig: {url: "${hook}/slow", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE], resources: [things]}], sideEffects: None, admissionReviewVersions: [v1]}]}, at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {says: g.example.test}, name: the hook is slow, but: [message, reason, details, "status"]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/timeoutSeconds, value: 10}, {op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/${item}"}, {op: replace, path: /webhooks/0/name, value: "${item}.example.test"}], at: kind, each: [nojson]}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500, says: nojson.example.test}, name: the hook answers no JSON, but: [message, "cause messages*"]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/name, value: f1.example.test}, {op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/uid"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500, says: f1.example.test}, name: the hook answers another uid, but: [message, "cause messages*"]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/name, value: f2.example.test}, {op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/noresponse"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500, says: f2.example.test}, name: the hook answers nothing, but: [message, "cause messages*"]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/name, value: f3.example.test}, {op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/version"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500, says: f3.example.test}, name: the hook answers another version, but: [message, "cause messages*"]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/name, value: f4.example.test}, {op: replace, path: /webhooks/0/clientConfig/url, value: "${hook}/noallowed"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {says: f4.example.test}, name: the hook does not say allowed}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/name, value: f5.example.test}, {op: replace, path: /webhooks/0/clientConfig/url, value: "${foreignhook}/noallowed"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500, says: f5.example.test}, name: a certificate of a stranger, but: [message, "cause messages*"]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/name, value: f6.example.test}, {op: replace, path: /webhooks/0/clientConfig/url, value: "https://127.0.0.1:1/x"}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500, says: f6.example.test}, name: nobody listens, but: [message, "cause messages*"]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/name, value: f7.example.test}, {op: replace, path: /webhooks/0/clientConfig, value: {service: {namespace: "${ns}", name: none}, caBundle: "${ca}"}}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 500, says: f7.example.test}, name: a Service that is not there, but: [message, "cause messages*"]}
  - {do: "JSON validatingwebhookconfigurations/${ns}", body: [{op: replace, path: /webhooks/0/failurePolicy, value: Ignore}], at: kind}
  - {do: "CREATE things/x?dryRun=All", body: {}, until: {status: 201}, name: failures are ignored}
- case: side effects on dry run
  crd: {}
  hooks: {deny: {allowed: false}}
  steps:
  - {do: "CREATE validatingwebhookconfigurations/${ns}", body: {webhooks: [{name: d.example.test, clientConfig: {url: "${hook}/deny", caBundle: "${ca}"}, rules: [{apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE], resources: [things]}], sideEffects: "${item}", admissionReviewVersions: [v1]}]}, each: [Some, Unknown, Odd]}
- case: configurations that are refused
  steps:
  - do: "CREATE validatingwebhookconfigurations/${ns}-${i}"
    body: {webhooks: ["${item}"]}
    each:
    - {}
    - {name: short}
    - {name: a.b.c, clientConfig: {}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {url: "http://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x?y=z"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x#y"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x", service: {name: a, namespace: b}}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {service: {name: a}}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {service: {name: a, namespace: b, port: 0}}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: []}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v9]}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1, v1]}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x"}, admissionReviewVersions: [v1]}
    - {name: a.b.c, timeoutSeconds: 31, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, timeoutSeconds: 0, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, failurePolicy: Odd, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, matchPolicy: Odd, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, rules: [{}], clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, rules: [{apiGroups: ["*", a], apiVersions: ["*", b], operations: ["*", CREATE], resources: ["*", c]}], clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, rules: [{apiGroups: [a], apiVersions: [b], operations: [ODD], resources: [c]}], clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, matchConditions: [{name: x, expression: "object +"}], clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, matchConditions: [{name: x, expression: "5"}], clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, matchConditions: [{name: "a b", expression: "true"}], clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, matchConditions: [{name: x, expression: "true"}, {name: x, expression: "true"}], clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, objectSelector: {matchLabels: {"-a": b}}, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x", caBundle: "bm90IGEgY2VydA=="}, sideEffects: None, admissionReviewVersions: [v1]}
    - {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x"}, rules: [{apiGroups: [a], apiVersions: [b], operations: [CREATE], resources: [c]}], sideEffects: None, admissionReviewVersions: [v1]}
  - {do: "CREATE mutatingwebhookconfigurations/${ns}", body: {webhooks: [{name: a.b.c, reinvocationPolicy: Odd, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}]}}
  - {do: "CREATE mutatingwebhookconfigurations/${ns}-two", body: {webhooks: [{name: a.b.c, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}, {name: a.b.c, clientConfig: {url: "https://127.0.0.1/x"}, sideEffects: None, admissionReviewVersions: [v1]}]}, name: two webhooks of one name}
