// The programs that run beside Promhive in the release check. A step's log names each in a line `peer: NAME VERSION`.
import { releases } from '../support/releases.ts'

/** `command` is for a shell, and prints the version. */
export type Peer = Readonly<{ name: string; command: string }>

const program = (name: string, file = name): Peer => ({ name, command: `"${file}" --version` })

export const peers = {
  // The twins take these two from variables, while most other tests use those on the PATH
  prometheus: program('Prometheus', '${PROMETHEUS:-prometheus}'),
  alertmanager: program('Alertmanager', '${ALERTMANAGER:-prometheus-alertmanager}'),
  installedPrometheus: program('Prometheus', 'prometheus'),
  installedAlertmanager: program('Alertmanager', 'prometheus-alertmanager'),
  pushgateway: program('Pushgateway', 'prometheus-pushgateway'),
  nodeExporter: program('node_exporter', 'prometheus-node-exporter'),
  blackboxExporter: program('blackbox_exporter', 'prometheus-blackbox-exporter'),
  amtool: program('amtool'),
  nats: program('NATS', 'nats-server'),
  minio: program('MinIO', 'minio'),
  chromium: program('Chromium', 'chromium'),
  nginx: { name: 'nginx', command: 'nginx -v' },
  helm: { name: 'Helm', command: 'helm version --short' },
  lastRelease: { name: 'Promhive', command: `git show ${releases.at(-1)}:package.json | grep '"version"'` },
} satisfies Record<string, Peer>

export const prometheus3 = program('Prometheus', '$PROMETHEUS_3')

export const containerEngine: Peer = {
  name: 'container engine',
  command: "docker version --format '{{.Server.Version}}' || podman --version",
}

/** A program that was built from source may know only the version of Go, which must not pass for its own. */
export function versionIn(output: string): string {
  const version = /(?<=^|[\s"/v])\d+(\.\d+){2,}(-rc\.\d+)?|(?<=RELEASE\.)\d+-\d+-\d+/.exec(output)
  return version?.[0] ?? 'of unknown version'
}

export const peersIn = (log: string): string[] => [...new Set(log.match(/(?<=^peer: ).+/gm))]
