{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "portolan.metadata" (list . "metrics") | nindent 2 }}
    {{- with .Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: portolan
      app.kubernetes.io/instance: {{ quote .Release.Name }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ quote .Values.podMonitor.interval }}
    {{- if .Values.broker.tls.existingSecret }}
      relabelings: [{action: drop, sourceLabels: [__meta_kubernetes_pod_container_name], regex: broker}]
    - port: http
      path: /metrics
      interval: {{ quote .Values.podMonitor.interval }}
      relabelings: [{action: keep, sourceLabels: [__meta_kubernetes_pod_container_name], regex: broker}]
      scheme: https
      tlsConfig:
        serverName: {{ include "portolan.name" . }}-broker.{{ .Release.Namespace }}.svc
        ca: {secret: {name: {{ quote .Values.broker.tls.existingSecret }}, key: {{ quote .Values.broker.tls.caKey }}}}
    {{- end }}
    {{- if .Values.podMonitor.traffic }}
    - port: http
      path: /metrics/traffic
      interval: {{ quote .Values.podMonitor.interval }}
      relabelings: [{action: keep, sourceLabels: [__meta_kubernetes_pod_container_name], regex: broker}]
      authorization:
        credentials: {name: {{ include "portolan.tokenSecret" . | quote }}, key: read}
      {{- if .Values.broker.tls.existingSecret }}
      scheme: https
      tlsConfig:
        serverName: {{ include "portolan.name" . }}-broker.{{ .Release.Namespace }}.svc
        ca: {secret: {name: {{ quote .Values.broker.tls.existingSecret }}, key: {{ quote .Values.broker.tls.caKey }}}}
      {{- end }}
    {{- end }}
{{- end }}
