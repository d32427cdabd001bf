- id: portolan
  name: portolan check
  description: Find Kubernetes network faults in manifests, kustomizations and Helm charts. Builds Portolan on first use.
  entry: portolan check
  args: [.]
  language: node
  files: \.(ya?ml|json|tpl)$
  pass_filenames: false
- id: portolan-system
  name: portolan check
  description: The same check, with the portolan on your PATH.
  entry: portolan check
  args: [.]
  language: system
  files: \.(ya?ml|json|tpl)$
  pass_filenames: false
