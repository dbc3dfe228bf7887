"""Omit each field and list entry of a working manifest in turn, and delete it. Nobody gains access, and no data is lost.

Each module that `test_omissions.py` lists covers some kinds, and defines two names:

- `EXAMPLES` has subclasses of `example.Example`. A field is judged if one of their manifests sets it. Give each field
  the value that restricts access or places data, because omitting a default proves nothing.
- `UNJUDGED` maps a kind's name to a dictionary. Each key is a reason why no request can judge some fields, and each
  value has the paths of those fields, separated by white space. Paths have no list indexes. `PATH.**` covers a whole
  block, and is only for a type that Kubernetes or another project defines, so that a new field of ours is never covered.
"""
