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

/** An admin request that awaits confirmation. `action` labels the button, and `done` is the message after success. */
type Order = Readonly<{ question: string; action: string; path: string; done: string }>

/** Series are counted up to this number. */
const countedMax = 1000

const cleaning: Order = {
  question:
    'Blocks with deleted samples are rewritten without them. This can take minutes, and needs free space for the largest block.',
  action: 'Free the space',
  path: 'api/v1/admin/tsdb/clean_tombstones',
  done: 'No block has deleted samples any more.',
}

export function DeleteSamples() {
  const [{ selector, from, until }, change] = useForm('deletion', { selector: '', from: '', until: '' })
  const [order, setOrder] = useState<Order | null>(null)
  const [isUnderWay, setUnderWay] = useState(false)
  const [remark, setRemark] = useState('')
  const [problem, setProblem] = useState('')
  const attempt = (work: () => Promise<void>): void => {
    setUnderWay(true)
    setRemark('')
    setProblem('')
    work()
      .catch((thrown: unknown) => setProblem(messageOf(thrown)))
      .finally(() => setUnderWay(false))
  }
  const prepare = async (): Promise<void> => {
    const chosen = deletionOf(selector, from, until)
    if ('problem' in chosen) return setProblem(chosen.problem)
    const { data, warnings } = await callApi<readonly unknown[]>('api/v1/series', {
      ...chosen.parameters,
      limit: String(countedMax),
    })
    // A warning that some data could not be read, so that the count may be too low
    const [gap] = gapsIn(warnings)
    if (data.length === 0 && gap === undefined) return setRemark('No series matches this selector in this time range.')
    const count = `${data.length === countedMax ? 'At least ' : ''}${countText(data.length)} series`
    setProblem(gap ?? '')
    setOrder({
      question: `${gap === undefined ? count : 'An unknown number of series'} of ${selector.trim()}: ${chosen.what} will be deleted, and cannot be brought back.`,
      action: 'Delete the samples',
      path: `api/v1/admin/tsdb/delete_series?${formOf(chosen.parameters).toString()}`,
      done: 'The samples are deleted. Blocks on the disk become smaller when they are compacted, or with the button below.',
    })
  }
  const act = ({ path, done }: Order): void =>
    attempt(async () => {
      // The response is empty unless it names nodes that are down
      const response = await sendChange<'' | Readonly<{ warnings: readonly string[] }>>('POST', path)
      if (response === '') setRemark(done)
      else setProblem(response.warnings.join('. '))
    })
  return (
    <section data-undimmed>
      <h3>Delete samples</h3>
      <div class="box">
        <p class="hint">
          Deleted samples cannot be restored. You will see how many series match before anything is deleted.
        </p>
        <form class={styles.fields} onSubmit={(event) => (event.preventDefault(), attempt(prepare))}>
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
          <Button type="submit" kind="danger" icon={Trash2} disabled={isUnderWay}>
            Delete …
          </Button>
        </form>
        <Problem text={problem} />
        <p role="status">{isUnderWay ? 'Working …' : remark}</p>
        <div class={styles.space}>
          <span class="hint">Deleted samples take up disk space until their blocks are compacted.</span>
          <Button disabled={isUnderWay} onClick={() => setOrder(cleaning)}>
            Free the space …
          </Button>
        </div>
      </div>
      {order !== null && (
        <Sure action={order.action} act={() => act(order)} close={() => setOrder(null)}>
          {order.question}
        </Sure>
      )}
    </section>
  )
}
