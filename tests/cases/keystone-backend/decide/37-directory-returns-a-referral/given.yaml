case: K20
directory:
  status: 'False'
  reason: ReferralReturned
  message: 'ldap://x: returned a referral to y'
