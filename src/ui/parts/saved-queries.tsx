// Saves the present query under a name, opens saved ones, and exports or imports them as a file.
import { useEffect, useRef, useState } from 'preact/hooks'
import { exportedQueries, forgetQuery, importQueries, namedQueries, nameQuery, type NamedQuery } from '../queries/named-queries.ts'
import { countText, matches } from '../text.ts'
import { Button } from '../design/button.tsx'
import { Filter } from '../design/choices.tsx'
import { Problem } from '../design/notice.tsx'
import { useForm } from '../browser/drafts.ts'

type Props = Readonly<{ exprs: readonly string[]; open: (exprs: readonly string[]) => void; close: () => void }>

export function SavedQueries({ exprs, open, close }: Props) {
  const dialog = useRef<HTMLDialogElement>(null)
  const file = useRef<HTMLInputElement>(null)
  const [all, setAll] = useState(namedQueries)
  const [{ name }, change, discard] = useForm('saved query', { name: '' })
  const [search, setSearch] = useState('')
  const [remark, setRemark] = useState('')
  const [problem, setProblem] = useState('')
  const [gone, setGone] = useState<NamedQuery | null>(null)
  useEffect(() => dialog.current?.showModal(), [])
  const typed = exprs.filter((expr) => expr.trim() !== '')
  const say = (text: string, wrong = ''): void => {
    setAll(namedQueries())
    setRemark(text)
    setProblem(wrong)
    setGone(null)
  }
  const save = (query: NamedQuery): void => {
    if (nameQuery(query)) say(`“${query.name}” is saved in this browser.`)
    else say('', 'The browser has no room for it: the query is not saved.')
  }
  const take = async (): Promise<void> => {
    const chosen = file.current?.files?.[0]
    if (chosen === undefined) return
    const outcome = importQueries(await chosen.text())
    file.current!.value = ''
    if (typeof outcome === 'string') say('', outcome)
    else say(outcome === 0 ? 'All of them were here already.' : `${countText(outcome)} ${outcome === 1 ? 'query' : 'queries'} more.`)
  }
  const shown = all.filter((one) => matches(search, [one.name, ...one.exprs].join(' ')))
  const isKnown = all.some((one) => one.name === name.trim())
  return (
    <dialog ref={dialog} class="saved" aria-labelledby="saved" onClose={close}>
      <div class="bar">
        <h1 id="saved">Saved queries</h1>
        <Button class="push" onClick={() => dialog.current?.close()}>
          Close
        </Button>
      </div>
      {typed.length > 0 && (
        <form
          class="bar"
          onSubmit={(event) => {
            event.preventDefault()
            if (name.trim() === '') return
            save({ name: name.trim(), exprs: typed })
            discard()
          }}
        >
          <input
            type="text"
            class="filter"
            aria-label="Name for this query"
            placeholder="Name for this query"
            maxLength={200}
            value={name}
            onInput={(event) => change({ name: event.currentTarget.value })}
          />
          <button type="submit" class="main" disabled={name.trim() === ''}>
            {isKnown ? 'Replace' : 'Save'}
          </button>
          <code class="line quiet">{typed.join('\n').slice(0, 300)}</code>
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
      {all.length === 0 && <p class="empty">Nothing is saved yet. Type an expression, and give it a name here.</p>}
      <ul class="alerts named">
        {shown.map((one) => (
          <li key={one.name}>
            <Button
              class="link name"
              onClick={() => {
                open(one.exprs)
                dialog.current?.close()
              }}
            >
              {one.name}
            </Button>
            <code class="name quiet">{one.exprs.join('\n').slice(0, 300)}</code>
            <Button
              kind="plain"
              aria-label={`Delete ${one.name}`}
              onClick={() => {
                forgetQuery(one.name)
                say(`“${one.name}” is deleted.`)
                setGone(one)
              }}
            >
              Delete
            </Button>
          </li>
        ))}
      </ul>
      <div class="bar">
        <a
          class="button"
          href={`data:application/json;charset=utf-8,${encodeURIComponent(exportedQueries())}`}
          download="promhive-queries.json"
        >
          Export
        </a>
        <Button onClick={() => file.current?.click()}>Import …</Button>
        <input ref={file} type="file" hidden accept="application/json,.json" aria-label="File with queries" onChange={() => void take()} />
        <span class="hint">A file with these queries and those that were run in this browser.</span>
      </div>
    </dialog>
  )
}
