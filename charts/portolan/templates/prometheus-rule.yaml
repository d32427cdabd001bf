{{- if .Values.podMonitor.alerts }}
{{- if not .Values.podMonitor.enabled }}
{{- fail "podMonitor.alerts requires podMonitor.enabled" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "portolan.metadata" (list . "traffic") | nindent 2 }}
    {{- with .Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    {{- if .Values.podMonitor.traffic }}
    {{- (.Files.Get "files/traffic-rules.yaml" | fromYaml).groups | toYaml | nindent 4 }}
    {{- end }}
    {{- (.Files.Get "files/storage-rules.yaml" | fromYaml).groups | toYaml | nindent 4 }}
{{- end }}
