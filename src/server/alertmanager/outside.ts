// Hands out the ports through which an Alertmanager reaches the outside.
import type { Receiver } from '../../alerting/notification.ts'
import { alertmanagerVersion } from '../../alerting/version.ts'
import type { MetricsRegistry } from '../../base/metrics.ts'
import { nodeDisk } from '../../ports/node/disk.ts'
import { nodeHttp } from '../../ports/node/http/http.ts'
import { nodeKafkaProducer } from '../../ports/node/kafka.ts'
import { openLineFile } from '../../ports/node/line-file.ts'
import { nodeMail } from '../../ports/node/mail.ts'
import { nodeSockets } from '../../ports/node/sockets.ts'
import type { AlertmanagerOutside } from '../../ports/outside.ts'
import { dialMetrics } from '../connection-metrics.ts'

/** What `promhive try` replaces in an Alertmanager. */
export type AlertmanagerTrial = Readonly<{
  /** Restricts what the ports can reach. */
  confine: (ports: AlertmanagerOutside) => AlertmanagerOutside
  /** Replaces a receiver with one that notifies nobody. */
  standIn: (receiver: Receiver) => Receiver
}>

export function alertmanagerOutside(
  metrics: MetricsRegistry,
  trial: AlertmanagerTrial | undefined,
): AlertmanagerOutside {
  const http = nodeHttp({
    environment: process.env,
    userAgent: `Alertmanager/${alertmanagerVersion}`,
    countsOf: dialMetrics(metrics),
  })
  const ports = {
    http,
    disk: nodeDisk(),
    sockets: nodeSockets(),
    mail: nodeMail(),
    openKafka: nodeKafkaProducer,
    openLineFile,
  }
  return trial?.confine(ports) ?? ports
}
