// The manual's two lists of pages: the short one beside every page, and the start page with descriptions.
import { useEffect, useRef } from 'preact/hooks'
import {
  contentsPage,
  manualLink,
  type ManualContents,
  type ManualGroup,
} from '../../../../../protocols/http/manual.ts'
import { PageHeader } from '../../design/page-header.tsx'
import styles from './manual.module.css'

/** @param here the name of the open page. */
export function PageLinks({ groups, here }: Readonly<{ groups: readonly ManualGroup[]; here: string }>) {
  const list = useRef<HTMLElement>(null)
  useEffect(() => revealCurrent(list.current!), [here, groups.length])

  const link = (name: string, title: string) => (
    <a key={name} href={manualLink(name)} aria-current={name === here ? 'page' : undefined}>
      {title}
    </a>
  )

  return (
    <nav ref={list} class={styles.links} aria-label="Manual">
      {link(contentsPage, 'All pages')}
      {groups.map(({ title, entries }) => (
        <div key={title} role="group" aria-label={title}>
          <b>{title}</b>
          {entries.map((entry) => link(entry.name, entry.title))}
        </div>
      ))}
    </nav>
  )
}

/** Scrolls only the list. `scrollIntoView` could also move the page. */
function revealCurrent(list: HTMLElement): void {
  const current = list.querySelector('[aria-current]')?.getBoundingClientRect()
  const frame = list.getBoundingClientRect()
  if (current === undefined) return

  const isOutOfView = current.top < frame.top || current.bottom > frame.bottom
  if (isOutOfView) list.scrollTop += current.top - frame.top - frame.height / 2
}

export const Contents = ({ version, groups }: ManualContents) => (
  <>
    <PageHeader title="Manual" about={`For Promhive ${version}, the version of this server.`} />
    {groups.map(({ title, entries }) => (
      <section key={title}>
        <h2>{title}</h2>
        <ul class={styles.cards}>
          {[...Map.groupBy(entries, ({ about }) => about)].map(([about, pages]) => (
            <li key={about} class="box">
              <div>
                {pages.map((page) => (
                  <a key={page.name} href={manualLink(page.name)}>
                    {page.title}
                  </a>
                ))}
              </div>
              <span class="quiet small">{about}</span>
            </li>
          ))}
        </ul>
      </section>
    ))}
  </>
)
