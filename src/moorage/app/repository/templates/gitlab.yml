# Every job runs on the default branch, so no branch can edit a script that has a credential. See README.md.
workflow:
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH

variables:
  OS_CLOUD: "CLOUD_PLACEHOLDER"
  GIT_DEPTH: "0"
  GIT_STRATEGY: clone
  AFTER_SCRIPT_IGNORE_ERRORS: "false"

.job:
  image: python:3.14
  resource_group: cloud  # one at a time, so that each job has the latest state
  before_script:
    - pip install --quiet "$MOORAGE_PACKAGE"
    - git config user.name Moorage
    - git config user.email "moorage@$CI_SERVER_HOST"
    - git pull --ff-only origin "$CI_DEFAULT_BRANCH"

# A webhook starts this job. It takes the request's manifests as data, and runs nothing of that branch.
request:
  extends: .job
  rules:
    - if: $CI_PIPELINE_SOURCE == "trigger"
  environment: {name: plan, action: prepare}
  script:
    - python -c 'import json, sys; print(int(json.load(sys.stdin)["object_attributes"]["iid"]))' < "$TRIGGER_PAYLOAD" > number
    - git fetch origin "refs/merge-requests/$(cat number)/head:refs/request"
    - git config core.symlinks false  # a link could lead to a credential
    - git worktree add --detach request
    - git -C request merge --no-edit refs/request
    - moorage plan request/cloud --old cloud --state request/cloud.state --prune -o markdown > plan.md || [ $? = 4 ]
  after_script:
    - post() { echo "PRIVATE-TOKEN:$GITLAB_TOKEN" | curl --silent --show-error --fail --header @- "$CI_API_V4_URL/projects/$CI_PROJECT_ID/$1" "${@:2}"; }
    - post "statuses/$(git rev-parse refs/request)" --data "name=plan&state=$CI_JOB_STATUS" --data-urlencode "target_url=$CI_JOB_URL"
    - test ! -s plan.md || post "merge_requests/$(cat number)/notes" --data-urlencode body@plan.md

.change:
  extends: .job
  environment: {name: apply}
  after_script:  # saves the state, also after a failure
    - git add cloud.state
    - git diff --cached --quiet || git commit --message "Save the state [skip ci]"
    - git config --add credential.helper ''
    - git config --add credential.helper '!f() { echo username=moorage; echo "password=$GITLAB_TOKEN"; }; f'
    - save() { git pull --rebase "$CI_PROJECT_URL.git" "$CI_DEFAULT_BRANCH" && git push "$CI_PROJECT_URL.git" "HEAD:$CI_DEFAULT_BRANCH"; }
    - save || save || save  # another request may be merged at the same moment
  artifacts: {when: on_failure, paths: [cloud.state]}

merge:
  extends: .change
  rules:
    - if: $CI_PIPELINE_SOURCE == "push"
  script:
    - moorage apply cloud ${SECRETS:+"$SECRETS"} --state cloud.state --out files --prune --yes

schedule:
  extends: .change
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  script:
    - moorage plan cloud ${SECRETS:+"$SECRETS"} --state cloud.state --prune --allow-expired || drift=$?
    - moorage apply cloud ${SECRETS:+"$SECRETS"} --state cloud.state --out files --prune --yes
    - test -z "$drift"
