"""The rules of admission. A reconcile repeats some of them, in case the webhook was down."""
