// Saves the present query under a name, opens saved ones, and exports or imports them as a file.
import { useRef, useState } from 'preact/hooks'
import { Bookmark, Download, Trash2, Upload } from 'lucide'
import {
  exportedQueries,
  forgetQuery,
  importQueries,
  namedQueries,
  nameQuery,
  type NamedQuery,
} from '../queries/named-queries.ts'
import { countText, matches } from '../text.ts'
import { Button, LinkButton } from '../design/button.tsx'
import { Dialog } from '../design/dialog.tsx'
import { Empty } from '../design/empty.tsx'
import { List } from '../design/list.tsx'
import { Filter } from '../design/choices.tsx'
import { Problem } from '../design/notice.tsx'
import { useForm } from '../browser/drafts.ts'
import styles from './saved-queries.module.css'

type Props = Readonly<{ exprs: readonly string[]; open: (exprs: readonly string[]) => void; close: () => void }>

export function SavedQueries({ exprs, open, close }: Props) {
  const file = useRef<HTMLInputElement>(null)
  const [all, setAll] = useState(namedQueries)
  const [{ name }, change, discard] = useForm('saved query', { name: '' })
  const [search, setSearch] = useState('')
  const [remark, setRemark] = useState('')
  const [problem, setProblem] = useState('')
  /** The query that was just deleted, which "Undo" saves again. */
  const [gone, setGone] = useState<NamedQuery | null>(null)
  const typed = exprs.filter((expr) => expr.trim() !== '')
  const showOutcome = ({ remark = '', problem = '' }): void => {
    setAll(namedQueries())
    setRemark(remark)
    setProblem(problem)
    setGone(null)
  }
  const save = (query: NamedQuery): void => {
    if (nameQuery(query)) showOutcome({ remark: `“${query.name}” is saved in this browser.` })
    else showOutcome({ problem: 'The query is not saved: the storage of this browser is full.' })
  }
  /** Imports the chosen file. */
  const take = async (): Promise<void> => {
    const chosen = file.current?.files?.[0]
    if (chosen === undefined) return
    const outcome = importQueries(await chosen.text())
    file.current!.value = ''
    if ('problem' in outcome) showOutcome(outcome)
    else
      showOutcome({
        remark:
          outcome.added === 0
            ? 'The file has no new queries.'
            : `Imported ${countText(outcome.added)} ${outcome.added === 1 ? 'query' : 'queries'}.`,
      })
  }
  const shown = all.filter((one) => matches(search, [one.name, ...one.exprs].join(' ')))
  const isKnown = all.some((one) => one.name === name.trim())
  return (
    <Dialog title="Saved queries" close={close}>
      {typed.length > 0 && (
        <form
          class={styles.save}
          onSubmit={(event) => {
            event.preventDefault()
            if (name.trim() === '') return
            save({ name: name.trim(), exprs: typed })
            discard()
          }}
        >
          <input
            type="text"
            aria-label="Name for this query"
            placeholder="Name for this query"
            maxLength={200}
            value={name}
            onInput={(event) => change({ name: event.currentTarget.value })}
          />
          <Button type="submit" kind="primary" disabled={name.trim() === ''}>
            {isKnown ? 'Replace' : 'Save'}
          </Button>
          <code class="quiet">{typed.join('\n').slice(0, 300)}</code>
        </form>
      )}
      <Problem text={problem} />
      <p class="hint" role="status">
        {remark}{' '}
        {gone !== null && (
          <Button kind="link" onClick={() => save(gone)}>
            Undo
          </Button>
        )}
      </p>
      {all.length > 8 && <Filter value={search} set={setSearch} what="saved queries" />}
      {all.length === 0 && (
        <Empty icon={Bookmark} title="No saved queries">
          Type an expression, and give it a name here.
        </Empty>
      )}
      <List class={styles.queries}>
        {shown.map((one) => (
          <li key={one.name}>
            <Button kind="link" class="name" onClick={() => (open(one.exprs), close())}>
              {one.name}
            </Button>
            <code class="quiet">{one.exprs.join('\n').slice(0, 300)}</code>
            <Button
              kind="plain"
              icon={Trash2}
              label={`Delete ${one.name}`}
              onClick={() => {
                forgetQuery(one.name)
                showOutcome({ remark: `“${one.name}” is deleted.` })
                setGone(one)
              }}
            />
          </li>
        ))}
      </List>
      <div class={styles.files}>
        <span class="hint small">The file also has your query history.</span>
        <LinkButton
          icon={Download}
          href={`data:application/json;charset=utf-8,${encodeURIComponent(exportedQueries())}`}
          download="promhive-queries.json"
        >
          Export
        </LinkButton>
        <Button icon={Upload} onClick={() => file.current?.click()}>
          Import
        </Button>
        <input
          ref={file}
          type="file"
          hidden
          accept="application/json,.json"
          aria-label="File with queries"
          onChange={() => void take()}
        />
      </div>
    </Dialog>
  )
}
