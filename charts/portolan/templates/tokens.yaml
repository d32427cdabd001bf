{{- if not .Values.tokens.existingSecret }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "portolan.tokenSecret" .) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "portolan.metadata" (list . "tokens") | nindent 2 }}
data:
  {{- range list "read" "ingest" "admin" }}
  {{ . }}: {{ dig "data" . (randAlphaNum 40 | b64enc) $existing | quote }}
  {{- end }}
{{- end }}
