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

/** A longer list gets a filter. */
const unfilteredMax = 8
const previewLengthMax = 300

const previewText = (exprs: readonly string[]): string => exprs.join('\n').slice(0, previewLengthMax)

function importedText(count: number): string {
  if (count === 0) return 'The file has no new queries.'
  return `Imported ${countText(count)} ${count === 1 ? 'query' : 'queries'}.`
}

export function SavedQueries({ exprs, open, close }: Props) {
  const fileInput = useRef<HTMLInputElement>(null)
  const [queries, setQueries] = useState(namedQueries)
  const [{ name }, change, discard] = useForm('saved query', { name: '' })
  const [search, setSearch] = useState('')
  const [remark, setRemark] = useState('')
  const [problem, setProblem] = useState('')
  /** The query that was just deleted, which "Undo" saves again. */
  const [deleted, setDeleted] = useState<NamedQuery | null>(null)
  const nonEmptyExprs = exprs.filter((expr) => expr.trim() !== '')

  const showOutcome = ({ remark = '', problem = '' }): void => {
    setQueries(namedQueries())
    setRemark(remark)
    setProblem(problem)
    setDeleted(null)
  }
  const save = (query: NamedQuery): void => {
    const isSaved = nameQuery(query)
    if (isSaved) showOutcome({ remark: `“${query.name}” is saved in this browser.` })
    else showOutcome({ problem: 'The query is not saved: the storage of this browser is full.' })
  }
  const importFile = async (): Promise<void> => {
    const chosenFile = fileInput.current?.files?.[0]
    if (chosenFile === undefined) return
    const outcome = importQueries(await chosenFile.text())
    // Lets the user choose the same file again
    fileInput.current!.value = ''
    showOutcome('problem' in outcome ? outcome : { remark: importedText(outcome.added) })
  }

  const shown = queries.filter((query) => matches(search, [query.name, ...query.exprs].join(' ')))
  const isNameTaken = queries.some((query) => query.name === name.trim())
  return (
    <Dialog title="Saved queries" close={close}>
      {nonEmptyExprs.length > 0 && (
        <form
          class={styles.save}
          onSubmit={(event) => {
            event.preventDefault()
            if (name.trim() === '') return
            save({ name: name.trim(), exprs: nonEmptyExprs })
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
            {isNameTaken ? 'Replace' : 'Save'}
          </Button>
          <code class="quiet">{previewText(nonEmptyExprs)}</code>
        </form>
      )}
      <Problem text={problem} />
      <p class="hint" role="status">
        {remark}{' '}
        {deleted !== null && (
          <Button kind="link" onClick={() => save(deleted)}>
            Undo
          </Button>
        )}
      </p>
      {queries.length > unfilteredMax && <Filter value={search} set={setSearch} what="saved queries" />}
      {queries.length === 0 && (
        <Empty icon={Bookmark} title="No saved queries">
          Type an expression, and give it a name here.
        </Empty>
      )}
      <List class={styles.queries}>
        {shown.map((query) => (
          <li key={query.name}>
            <Button
              kind="link"
              class="name"
              onClick={() => {
                open(query.exprs)
                close()
              }}
            >
              {query.name}
            </Button>
            <code class="quiet">{previewText(query.exprs)}</code>
            <Button
              kind="plain"
              icon={Trash2}
              label={`Delete ${query.name}`}
              onClick={() => {
                forgetQuery(query.name)
                showOutcome({ remark: `“${query.name}” is deleted.` })
                setDeleted(query)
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
        <Button icon={Upload} onClick={() => fileInput.current?.click()}>
          Import
        </Button>
        <input
          ref={fileInput}
          type="file"
          hidden
          accept="application/json,.json"
          aria-label="File with queries"
          onChange={() => void importFile()}
        />
      </div>
    </Dialog>
  )
}
