{{- if not .Values.tokens.existingSecret }}
{{- $name := include "portolan.name" . }}
{{- $secret := include "portolan.tokenSecret" . }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "portolan.metadata" (list . "tokens") | nindent 2 }}
{{- if include "portolan.brokerCreatesTokens" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "portolan.metadata" (list . "tokens") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ quote $secret }}], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "portolan.metadata" (list . "tokens") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-tokens}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-broker, namespace: {{ quote .Release.Namespace }}}
{{- else }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $secret }}
data:
  {{- range list "read" "ingest" "admin" }}
  {{ . }}: {{ dig "data" . (randAlphaNum 40 | b64enc) $existing | quote }}
  {{- end }}
{{- end }}
{{- end }}
