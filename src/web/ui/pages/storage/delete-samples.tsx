// Forms for deleting samples, and for freeing the space that deleted samples take. Only for servers with
// --web.enable-admin-api.
import { Trash2 } from 'lucide'
import { useState } from 'preact/hooks'
import { callApi, formOf, gapsIn, messageOf } from '../../server/api.ts'
import { sendChange } from '../../server/changes.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { Sure } from '../../parts/sure.tsx'
import { countText } from '../../text.ts'
import styles from './delete-samples.module.css'
import { deletionOf } from './deletion.ts'
import { useForm } from '../../browser/drafts.ts'

/** A request to the admin API that awaits confirmation. `action` labels the button that confirms it. */
type AdminRequest = Readonly<{ question: string; action: string; path: string; successText: string }>

/** Series are counted up to this number. */
const countedMax = 1000

const cleanTombstones: AdminRequest = {
  question:
    'Blocks with deleted samples are rewritten without them. This can take minutes, and needs free space for the largest block.',
  action: 'Free the space',
  path: 'api/v1/admin/tsdb/clean_tombstones',
  successText: 'No block has deleted samples any more.',
}

/** `onChange` is called after a request that may have changed the storage. */
export function DeleteSamples({ onChange }: { onChange: () => void }) {
  const [{ selector, from, until }, change] = useForm('deletion', { selector: '', from: '', until: '' })
  const [unconfirmed, setUnconfirmed] = useState<AdminRequest | null>(null)
  const [isBusy, setBusy] = useState(false)
  const [statusText, setStatusText] = useState('')
  const [problem, setProblem] = useState('')

  /** Runs a step while the buttons are disabled, and shows its error. */
  const runStep = (work: () => Promise<void>): void => {
    setBusy(true)
    setStatusText('')
    setProblem('')
    work()
      .catch((thrown: unknown) => setProblem(messageOf(thrown)))
      .finally(() => setBusy(false))
  }

  /** Counts the matching series, and asks the user to confirm their deletion. */
  const askToDelete = async (): Promise<void> => {
    const deletion = deletionOf(selector, from, until)
    if ('problem' in deletion) return setProblem(deletion.problem)

    const { data, warnings } = await callApi<readonly unknown[]>('api/v1/series', {
      ...deletion.parameters,
      limit: String(countedMax),
    })
    // A warning that some data could not be read, so that the count may be too low
    const [missingDataWarning] = gapsIn(warnings)
    if (data.length === 0 && missingDataWarning === undefined)
      return setStatusText('No series matches this selector in this time range.')

    const count = `${data.length === countedMax ? 'At least ' : ''}${countText(data.length)} series`
    const seriesText = missingDataWarning === undefined ? count : 'An unknown number of series'
    setProblem(missingDataWarning ?? '')
    setUnconfirmed({
      question: `${seriesText} of ${selector.trim()}: ${deletion.what} will be deleted, and cannot be brought back.`,
      action: 'Delete the samples',
      path: `api/v1/admin/tsdb/delete_series?${formOf(deletion.parameters).toString()}`,
      successText:
        'The samples are deleted. Blocks on the disk become smaller when they are compacted, or with the button below.',
    })
  }

  const send = ({ path, successText }: AdminRequest): void =>
    runStep(async () => {
      // The response is empty unless it names nodes that are down
      const response = await sendChange<'' | Readonly<{ warnings: readonly string[] }>>('POST', path).finally(onChange)
      if (response === '') setStatusText(successText)
      else setProblem(response.warnings.join('. '))
    })

  return (
    <section data-undimmed>
      <h3>Delete samples</h3>
      <div class="box">
        <p class="hint">
          Deleted samples cannot be restored. You will see how many series match before anything is deleted.
        </p>
        <form
          class={styles.fields}
          onSubmit={(event) => {
            event.preventDefault()
            runStep(askToDelete)
          }}
        >
          <label>
            Series
            <input
              placeholder={'up{job="old"}'}
              required
              spellcheck={false}
              value={selector}
              onInput={(event) => change({ selector: event.currentTarget.value })}
            />
          </label>
          <label>
            From
            <input
              placeholder="the oldest sample"
              value={from}
              onInput={(event) => change({ from: event.currentTarget.value })}
            />
          </label>
          <label>
            Until
            <input
              placeholder="the newest sample"
              value={until}
              onInput={(event) => change({ until: event.currentTarget.value })}
            />
          </label>
          <Button type="submit" kind="danger" icon={Trash2} disabled={isBusy}>
            Delete …
          </Button>
        </form>
        <Problem text={problem} />
        <p role="status">{isBusy ? 'Working …' : statusText}</p>
        <div class={styles.space}>
          <span class="hint">Deleted samples take up disk space until their blocks are compacted.</span>
          <Button disabled={isBusy} onClick={() => setUnconfirmed(cleanTombstones)}>
            Free the space …
          </Button>
        </div>
      </div>
      {unconfirmed !== null && (
        <Sure action={unconfirmed.action} act={() => send(unconfirmed)} close={() => setUnconfirmed(null)}>
          {unconfirmed.question}
        </Sure>
      )}
    </section>
  )
}
