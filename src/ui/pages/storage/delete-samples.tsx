// Forms for deleting samples, and for freeing the space that deleted samples take. Only for servers with --web.enable-admin-api.
import { useState } from 'preact/hooks'
import { callApi, formOf, gapsIn, messageOf } from '../../server/api.ts'
import { sendChange } from '../../server/changes.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { Sure } from '../../parts/sure.tsx'
import { countText } from '../../text.ts'
import { deletionOf } from './deletion.ts'
import { useForm } from '../../browser/drafts.ts'

type Order = Readonly<{ question: string; action: string; path: string; done: string }>

/** Series are counted up to this number. */
const countedMax = 1000

const cleaning: Order = {
  question: 'Blocks with deleted samples are written anew without them. This can take minutes, and needs free space for the largest block.',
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
    if (typeof chosen === 'string') return setProblem(chosen)
    const { data, warnings } = await callApi<readonly unknown[]>('api/v1/series', { ...chosen.parameters, limit: String(countedMax) })
    const [gap] = gapsIn(warnings)
    if (data.length === 0 && gap === undefined) return setRemark('No series fits this selector in this time.')
    const count = `${data.length === countedMax ? 'At least ' : ''}${countText(data.length)} series`
    setProblem(gap ?? '')
    setOrder({
      question: `${gap === undefined ? count : 'An unknown number of series'} of ${selector.trim()}: ${chosen.what} will be deleted, and cannot be brought back.`,
      action: 'Delete the samples',
      path: `api/v1/admin/tsdb/delete_series?${formOf(chosen.parameters).toString()}`,
      done: 'The samples are deleted. Blocks on the disk become smaller when they are compacted, or with the button below.',
    })
  }
  const act = ({ path, done }: Order): void => attempt(() => sendChange('POST', path).then(() => setRemark(done)))
  return (
    <section>
      <h2>Delete samples</h2>
      <form
        class="bar"
        onSubmit={(event) => {
          event.preventDefault()
          attempt(prepare)
        }}
      >
        <input
          class="filter wider"
          aria-label="Series"
          placeholder={'Series, such as up{job="old"}'}
          required
          value={selector}
          onInput={(event) => change({ selector: event.currentTarget.value })}
        />
        <input
          class="time"
          aria-label="From"
          placeholder="beginning"
          value={from}
          onInput={(event) => change({ from: event.currentTarget.value })}
        />
        <input
          class="time"
          aria-label="Until"
          placeholder="end"
          value={until}
          onInput={(event) => change({ until: event.currentTarget.value })}
        />
        <button type="submit" disabled={isUnderWay}>
          Delete …
        </button>
      </form>
      <Problem text={problem} />
      <p class="hint" role="status">
        {isUnderWay ? 'Working …' : remark}
      </p>
      <Button disabled={isUnderWay} onClick={() => setOrder(cleaning)}>
        Free the space of deleted samples …
      </Button>
      {order !== null && (
        <Sure action={order.action} act={() => act(order)} close={() => setOrder(null)}>
          {order.question}
        </Sure>
      )}
    </section>
  )
}
