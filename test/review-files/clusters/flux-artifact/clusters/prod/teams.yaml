apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: teams, namespace: flux-system}
spec:
  path: ./production
  prune: true
  sourceRef: {kind: ExternalArtifact, name: teams}
