// Creates all adapters through which an Alertmanager uses the disk and the network. They are made in one place, so
// that a trial (`promhive try`) can restrict them.
import type { Receiver } from '../../alerting/alertmanager/notification.ts'
import { alertmanagerVersion } from '../../alerting/alertmanager/version.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { nodeHttp } from '../../core/ports/node/http/http.ts'
import { nodeKafkaProducer } from '../../core/ports/node/kafka.ts'
import { openLineFile } from '../../core/ports/node/line-file.ts'
import { nodeMail } from '../../core/ports/node/mail.ts'
import { nodeSockets } from '../../core/ports/node/sockets.ts'
import type { AlertmanagerOutside } from '../../core/ports/outside.ts'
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
    // Counts the connections of each HTTP client in metrics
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
