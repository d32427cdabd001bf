{{- if include "portolan.needsNetworkPolicy" . }}
{{- $ports := dict "broker" 8090 "controller" 9180 }}
{{- if include "portolan.readsRelay" . }}
{{- $ports = set $ports "hubble" (int .Values.agent.port) }}
{{- end }}
{{- range $component, $port := $ports }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "portolan.metadata" (list $ $component) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "portolan.selector" (list $ $component) | nindent 6 }}
  policyTypes: [Ingress, Egress]
  # Agents connect from node IPs, which no selector matches. The same holds for the API server and the database.
  ingress: [{ports: [{port: {{ $port }}, protocol: TCP}]}]
  egress: [{}]
{{- end }}
{{- end }}
