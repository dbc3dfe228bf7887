refusedBy: webhook
errors:
- 'spec.clientSecretRotation.window.opens: Invalid value: "CRON_TZ=Mars/Olympus 0 3 * * *": time zone ''Mars/Olympus'': this machine does not know it. Name
  one such as Europe/Berlin'
warnings: []
