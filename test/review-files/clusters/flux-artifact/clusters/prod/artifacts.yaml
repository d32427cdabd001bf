apiVersion: source.extensions.fluxcd.io/v1beta1
kind: ArtifactGenerator
metadata: {name: parts, namespace: flux-system}
spec:
  sources: [{alias: deploy, kind: GitRepository, name: flux-system}]
  artifacts:
    - name: teams
      copy: [{from: '@deploy/apps/**', to: '@artifact/'}]
