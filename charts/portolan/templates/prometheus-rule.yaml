{{- if .Values.podMonitor.alerts }}
{{- if not (and .Values.podMonitor.enabled .Values.podMonitor.traffic) }}
{{- fail "podMonitor.alerts requires podMonitor.enabled and podMonitor.traffic" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "portolan.metadata" (list . "traffic") | nindent 2 }}
    {{- with .Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "files/traffic-rules.yaml" | nindent 2 }}
{{- end }}
