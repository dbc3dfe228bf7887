refusedBy: webhook
errors:
- 'spec.clientSecretRotation.window.opens: Invalid value: "CRON_TZ=Mars/Olympus 0 3 * * *": time zone ''Mars/Olympus'': not in the time zone database. Name
  one such as Europe/Berlin'
warnings: []
