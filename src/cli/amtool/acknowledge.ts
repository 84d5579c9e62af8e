// `promhive amtool acknowledge`: stops the repeated notifications of the firing alerts that match, until they resolve.
// `--withdraw` undoes this. Only Promhive's Alertmanager has acknowledgements.
import {
  acknowledgementPath,
  type AcknowledgementRequest,
  type AcknowledgementResponse,
} from '../../../protocols/http/acknowledgements.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelsFromObject, printLabels } from '../../core/model/labels.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { Refusal, type ListedAlert } from './client.ts'
import { filterParameters } from './matchers.ts'
import type { Session } from './session.ts'

export type AcknowledgeFlags = Readonly<{ author: string; comment: string; duration: string; withdraw: boolean }>

/**
 * Returns false if the server has responded with 404 for an alert. The other alerts are still handled.
 * @param words the matchers on the command line
 */
export async function acknowledge(
  words: readonly string[],
  flags: AcknowledgeFlags,
  json: boolean,
  session: Session,
): Promise<boolean> {
  const filters = filterParameters(words, session.mode)
  if (filters.length === 0) throw new PromhiveError('BAD_REQUEST', 'no matchers specified')

  const { io } = session
  const client = session.client()
  const alerts = await client.get<ListedAlert[]>('/api/v2/alerts', filters)
  if (alerts.length === 0) throw new PromhiveError('NOT_FOUND', 'no firing alert matches')

  const results: object[] = []
  for (const { fingerprint, labels, startsAt } of alerts) {
    const path = `/${acknowledgementPath(encodeURIComponent(fingerprint))}`
    const title = printLabels(labelsFromObject(labels))
    const request: AcknowledgementRequest = {
      name: flags.author,
      note: flags.comment,
      duration: flags.duration,
      alertStartsAt: startsAt,
    }

    try {
      const result = flags.withdraw
        ? await client.delete<null>(path)
        : await client.post<AcknowledgementResponse>(path, request)
      results.push({ labels, ...result })
      const state = result
        ? `is acknowledged by ${JSON.stringify(result.name)} until ${result.endsAt}`
        : 'is not acknowledged'
      if (!json) io.print(oneLine(`${title} ${state}`))
    } catch (thrown) {
      if (!(thrown instanceof Refusal) || thrown.status !== 404) throw thrown
      io.printError(
        `${title}: ${oneLine(thrown.message)}. The alert has just ended, or this Alertmanager is not one of Promhive 0.5 or later.`,
      )
    }
  }

  if (json) io.print(oneLine(JSON.stringify(results)))
  return results.length === alerts.length
}
