// The first user makes the Alertmanager refuse alerts without a login, which would cost the pages of other programs.
// The record of incidents tells whether there are such programs.
import { decodeFrame, framesIn } from '../../../protocols/bus/incident-records.ts'
import { incidentsFile } from '../../../protocols/http/backup-responses.ts'
import { incidentsPath, type IncidentList } from '../../../protocols/http/incidents.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelValue } from '../../core/model/labels.ts'
import { isLoopback } from '../../core/model/net/address.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { pathOf, readIfPresent, type Installation } from '../init/installation.ts'
import { getWithoutLogin } from './running-server.ts'

const incidentsPerPage = 1_000
const pagesMax = 20
const shownNamesMax = 5

/** Throws if other programs have sent alerts, or if that is unknown and other machines can reach the Alertmanager. */
export async function refuseLostAlerts(installation: Installation, servesTls: boolean): Promise<void> {
  const names = (await postedAlertNames(installation, servesTls)) ?? storedAlertNames(installation)
  const isOnLoopback = installation.flags['alertmanager.web.listen-address'].every(isLoopback)
  if (names === null ? isOnLoopback : names.length === 0) return

  const finding =
    names === null
      ? 'The server does not say whether other programs send alerts to its Alertmanager.'
      : `Other programs have sent alerts without a login, such as ${oneLine(names.slice(0, shownNamesMax).join(', '))}.`
  throw new PromhiveError(
    'BAD_REQUEST',
    `${finding}\nNothing was changed. Run this command again with one of these flags:\n\n` +
      '  --anonymous-alerts     everybody can go on sending alerts, and resolving those of your rules\n' +
      '  --no-anonymous-alerts  senders need a token with the right write',
  )
}

/** The names on the latest page of incidents that has alerts of other programs. Null if they cannot be listed. */
async function postedAlertNames(installation: Installation, servesTls: boolean): Promise<string[] | null> {
  const parameters = new URLSearchParams({ limit: String(incidentsPerPage) })
  for (let page = 0; page < pagesMax; page++) {
    const response = await getWithoutLogin(`${incidentsPath}?${parameters.toString()}`, installation, servesTls)
    if (response?.status !== 200) return null

    const { incidents, next } = (JSON.parse(new TextDecoder().decode(response.body)) as { data: IncidentList }).data
    const names = incidents.filter(({ source }) => source === 'posted').map(({ labels }) => labels['alertname'] ?? '')
    if (names.length > 0 || next === null) return [...new Set(names)]
    parameters.set('after', next)
  }
  return null
}

/** The same from the data directory, as for a stopped server. Null if it shows no alert of another program. */
function storedAlertNames(installation: Installation): string[] | null {
  const bytes = readIfPresent(pathOf(installation, `${installation.flags['storage.tsdb.path']}/${incidentsFile}`))
  const names = new Set<string>()
  for (const { frame } of framesIn(bytes ?? new Uint8Array())) {
    const message = decodeFrame(frame)
    if (message.kind === 'incident' && message.record.source === 'posted')
      names.add(labelValue(message.record.labels, 'alertname'))
  }
  return names.size > 0 ? [...names] : null
}
