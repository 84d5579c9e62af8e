{{/*
Checks the values; every template begins with this. `helm upgrade --reuse-values` brings the defaults of the installed chart, which may be less safe than
these. They are recognized by the absence of the newest value.
*/}}
{{- define "promhive.values" -}}
{{- if not (((.Values.hive).nats).login).user -}}
{{- fail "hive.nats.login.user is missing, so these are the defaults of an older chart: upgrade with --reset-then-reuse-values or your values file, instead of --reuse-values" -}}
{{- end -}}
{{- if not (include "promhive.imageIsAtLeast" (list . "0.11")) -}}
{{- fail "this chart needs an image of Promhive 0.11 or later: raise image.tag and image.version, or remove them" -}}
{{- end -}}
{{- if and (gt (int .Values.server.replicaCount) 1) (not .Values.hive.enabled) -}}
{{- fail "server.replicaCount is more than 1: several nodes need hive.enabled" -}}
{{- end -}}
{{- if and .Values.monitors.prometheus (or .Values.monitors.selector .Values.monitors.namespaceSelector) -}}
{{- fail "monitors.prometheus names a resource that has selectors: leave monitors.selector and monitors.namespaceSelector empty" -}}
{{- end -}}
{{- end -}}

{{/* The bytes of a size such as 10Gi or 1.5G. */}}
{{- define "promhive.bytes" -}}
{{- $bytes := float64 (regexFind "^[0-9.]+" .) -}}
{{- $base := ternary 1024 1000 (hasSuffix "i" .) -}}
{{- range until (int (get (dict "K" 1 "M" 2 "G" 3 "T" 4 "P" 5 "E" 6) (regexFind "[KMGTPE]" .))) -}}
{{- $bytes = mulf $bytes $base -}}
{{- end -}}
{{- int64 $bytes -}}
{{- end -}}

{{/* extraFlags and extraArgs of the server or the Alertmanager, as a JSON map from a flag's name to its value. */}}
{{- define "promhive.userFlags" -}}
{{- $flags := dict -}}
{{- range .extraFlags -}}
{{- $parts := splitn "=" 2 . -}}
{{- $_ := set $flags (trimPrefix "no-" $parts._0) (default "" $parts._1) -}}
{{- end -}}
{{- toJson (mergeOverwrite $flags (default dict .extraArgs)) -}}
{{- end -}}

{{/*
The arguments of a program: (dict "command" "serve" "flags" (list "name=value" …) "values" .Values.server). The programs refuse a flag that is given
twice, so the user's flags replace the chart's, except for those that are lists.
*/}}
{{- define "promhive.args" -}}
{{- $given := fromJson (include "promhive.userFlags" .values) -}}
{{- $extraArgs := default dict .values.extraArgs -}}
{{- $args := list .command -}}
{{- range .flags -}}
{{- $name := first (splitList "=" .) -}}
{{- if or (not (hasKey $given $name)) (eq $name "cluster.peer") (hasSuffix "namespaces" $name) -}}
{{- $args = append $args (print "--" .) -}}
{{- end -}}
{{- end -}}
{{- range .values.extraFlags -}}
{{- if not (hasKey $extraArgs .) -}}
{{- $args = append $args (print "--" .) -}}
{{- end -}}
{{- end -}}
{{- range $name, $value := $extraArgs -}}
{{- if kindIs "bool" $value -}}
{{- $args = append $args (print "--" (ternary "" "no-" $value) $name) -}}
{{- else if kindIs "string" $value -}}
{{- $args = append $args (printf "--%s=%s" $name $value) -}}
{{- else -}}
{{- /* Helm reads numbers as floats, and would print 50000000 as 5e+07 */ -}}
{{- $args = append $args (printf "--%s=%s" $name (toJson $value)) -}}
{{- end -}}
{{- end -}}
{{- toYaml $args -}}
{{- end -}}

{{/* The path before all routes of the server or the Alertmanager: "" or "/prefix". */}}
{{- define "promhive.routePrefix" -}}
{{- $given := fromJson (include "promhive.userFlags" .) -}}
{{- $prefix := (urlParse (default (default "" .baseURL) (get $given "web.external-url"))).path -}}
{{- if hasKey $given "web.route-prefix" -}}
{{- $prefix = get $given "web.route-prefix" -}}
{{- end -}}
{{- with trimAll "/" $prefix }}/{{ . }}{{ end -}}
{{- end -}}

{{/* The name of the Secret with the access file; empty without one. */}}
{{- define "promhive.accessSecret" -}}
{{- get (default dict .Values.access) "existingSecret" -}}
{{- end -}}
