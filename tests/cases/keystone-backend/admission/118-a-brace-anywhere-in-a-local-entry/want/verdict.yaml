refusedBy: webhook
errors:
- 'spec.mappings[0].local[0].projects[0].roles[0].name: Invalid value: "{role}": a placeholder is {<digits>}; write {{ and }} for literal braces'
- 'spec.mappings[0].local[0].domain.name: Invalid value: "a}": a placeholder is {<digits>}; write {{ and }} for literal braces'
warnings: []
