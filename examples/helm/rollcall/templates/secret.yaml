{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata: {{- include "rollcall.metadata" . | nindent 2 }}
data:
  {{- if not (regexMatch "^\\s*rollcall[0-9]+-remote-" (toString .Values.joinToken)) }}
  {{- fail "Set joinToken to a token from `rollcall join-token create --role remote --site NAME`, or set existingSecret. To keep the token in an upgrade, add --reset-then-reuse-values." }}
  {{- end }}
  join-token: {{ b64enc .Values.joinToken }}
{{- end }}
