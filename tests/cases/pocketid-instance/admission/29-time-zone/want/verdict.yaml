refusedBy: webhook
errors:
- 'spec.timezone: Invalid value: "Mars/Olympus": is not an IANA time zone, such as Europe/Berlin'
warnings: []
