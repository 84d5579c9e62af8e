// Data links: links of a file that belong to a series or a cell, and may contain its name, labels and value.
import type { ComponentChildren } from 'preact'
import { useEffect } from 'preact/hooks'
import type { LinkData } from '../../../../protocols/http/dashboards.ts'
import { useAway } from '../../design/away.ts'
import { Button } from '../../design/button.tsx'
import type { Item } from '../fields.ts'
import { followed, type Followed, type Row } from '../links.ts'
import type { Cell } from '../reduce.ts'
import { readable, type Scope } from '../variables/variables.ts'

export type LinkChoice = Readonly<{ links: readonly LinkData[]; row: Row }>
/** `time` is `from=…&to=…`. `choose` opens a list of links in the panel. */
export type Linking = Readonly<{ scope: Scope; time: string; choose: (choice: LinkChoice) => void }>

export const choiceOf = ({ display, field, name }: Item, value: Cell | undefined, more: Partial<Row> = {}): LinkChoice => ({
  links: display.links ?? [],
  row: { value: String(value ?? ''), name, labels: field.labels, cells: [], ...more },
})

export const linkAttributes = ({ href, isElsewhere }: Followed) => ({
  href,
  ...(isElsewhere && { target: '_blank', rel: 'noopener noreferrer' }),
})

type LinkedProps = Readonly<{ choice: LinkChoice; linking: Linking; label?: string; children: ComponentChildren }>

/** Makes its content a link, or a button that lists the links if there are several. */
export function Linked({ choice, linking: { scope, time, choose }, label, children }: LinkedProps) {
  const { links, row } = choice
  if (links.length === 0) return <>{children}</>
  const only = links.length === 1 ? followed(links[0]!, scope, time, row) : null
  return only === null ? (
    <Button class="data-link" aria-label={label} onClick={() => choose(choice)}>
      {children}
    </Button>
  ) : (
    <a class="data-link" aria-label={label} title={readable(only.title, scope)} {...linkAttributes(only)}>
      {children}
    </a>
  )
}

/** Links that lead neither to a dashboard nor to a web address are named, too. */
export function LinkList({ links, row, scope, time }: Readonly<{ links: readonly LinkData[]; row?: Row; scope: Scope; time: string }>) {
  return links.map((link, i) => {
    const found = followed(link, scope, time, row)
    return found === null ? (
      <span key={i} class="quiet small">
        not shown: the link to {link.url.slice(0, 60)}
      </span>
    ) : (
      <a key={i} {...linkAttributes(found)}>
        {readable(found.title, scope)}
      </a>
    )
  })
}

export function ChosenLinks({ choice, linking, close }: Readonly<{ choice: LinkChoice; linking: Linking; close: () => void }>) {
  const place = useAway<HTMLDivElement>(true, close)
  useEffect(() => place.current?.querySelector<HTMLElement>('a, button')?.focus(), [choice])
  return (
    <div ref={place} class="choices chosen-links" role="group" aria-label="Links">
      <b>{choice.row.name?.slice(0, 200)}</b>
      <LinkList {...choice} scope={linking.scope} time={linking.time} />
      <Button onClick={close}>Close</Button>
    </div>
  )
}
