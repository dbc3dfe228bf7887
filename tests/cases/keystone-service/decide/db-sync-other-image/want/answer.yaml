step: Database
actions:
- Create Job keystone-db-expand
