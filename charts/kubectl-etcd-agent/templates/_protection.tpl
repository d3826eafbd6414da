{{/* agent.keep is the value keep with its defaults, as YAML. An empty within comes from an earlier chart, through
--reuse-values. There, 0 meant that a rule was not set. */}}
{{- define "agent.keep" -}}
{{- $keep := .Values.keep | default dict | deepCopy }}
{{- if eq (toJson $keep.within) `""` }}
  {{- range $rule, $value := $keep }}{{ if not $value }}{{ $_ := unset $keep $rule }}{{ end }}{{ end }}
{{- else if eq (toString $keep.within) "0" }}
  {{- $_ := set $keep "within" 0 }}
{{- end }}
{{- if not (or $keep.all (and $keep.maxSize (omit $keep "maxSize" | values | compact | empty))) }}
  {{- range $rule, $value := dict "within" "48h" "daily" 14 }}
    {{- if kindIs "invalid" (index $keep $rule) }}{{ $_ := set $keep $rule $value }}{{ end }}
  {{- end }}
{{- end }}
{{- toYaml $keep }}
{{- end }}

{{/* agent.checkUpgrade fails if the new arguments lack a rule or a key of the installed agents, and the values don't say so.
Without a cluster it checks nothing. */}}
{{- define "agent.checkUpgrade" -}}
{{- $v := .root.Values }}
{{- $next := toStrings .args }}
{{- $keep := include "agent.keep" .root | fromYaml }}
{{- $installed := lookup "apps/v1" "DaemonSet" .root.Release.Namespace .root.Release.Name }}
{{- range dig "spec" "template" "spec" "containers" list $installed }}
  {{- $args := .args | default list }}
  {{- $sameArchive := and (has $v.archive $args) (has (include "agent.archiveName" $.root) $args) }}
  {{- $before := "" }}
  {{- range $arg := $args }}
    {{- $rule := trimPrefix "--keep-" $arg }}
    {{- if and (eq $before "--recipient") $v.noEncryption }}
      {{- if $sameArchive }}{{ fail "noEncryption needs a new archive, because this one is encrypted, and stays so: set another archiveName" }}{{ end }}
    {{- else if has $before (list "--recipient" "--node-files-recipient") }}
      {{- $keys := eq $before "--recipient" | ternary $v.recipients ($v.nodeFiles | default dict).recipients | default list }}
      {{- $named := concat $keys ($v.droppedRecipients | default list) | join " " }}
      {{- if not (contains (regexFind "^(ssh-[^ ]+ +)?[^ ]+" $arg) $named) }}
        {{- fail (printf "the installed agents encrypt for %s, which is missing: add it again, or list it in droppedRecipients and keep its private key for the earlier backups" $arg) }}
      {{- end }}
    {{- else if has $arg $next }}
    {{- else if and (eq $arg "--sign-key") $sameArchive }}
      {{- fail "signKeySecret is missing, and this archive is signed, and stays so: set it again, or set another archiveName" }}
    {{- else if and (hasPrefix "--keep-" $arg) (not $keep.all) (kindIs "invalid" (index $keep $rule)) }}
      {{- fail (printf "keep.%s is missing, and the installed agents have it: set it again, or set it to %s to delete those backups" $rule (eq $rule "all" | ternary "false" "0")) }}
    {{- end }}
    {{- $before = $arg }}
  {{- end }}
{{- end }}
{{- end }}
