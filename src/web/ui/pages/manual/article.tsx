// One page of the manual, with the list of its sections and links to its neighbours.
import { ArrowLeft, ArrowRight } from 'lucide'
import { useEffect, useLayoutEffect } from 'preact/hooks'
import {
  manualLink,
  movedLink,
  type ManualBlock,
  type ManualEntry,
  type ManualHeading,
  type ManualPage,
} from '../../../../../protocols/http/manual.ts'
import { LinkButton } from '../../design/button.tsx'
import { classes } from '../../design/classes.ts'
import { Summary } from '../../design/disclosure.tsx'
import { goTo, useAddress } from '../../navigation/address.ts'
import { CopyButton } from '../../parts/copy-button.tsx'
import { Highlighted } from '../../parts/source-code.tsx'
import { useApi } from '../../server/load.ts'
import text from './manual-text.module.css'
import styles from './manual.module.css'

/** @param entries all pages, in the order of the navigation. */
export function Article({ name, entries }: Readonly<{ name: string; entries: readonly ManualEntry[] }>) {
  // The response becomes markup, so the name must not be able to lead out of the manual
  const isSafeName = /^[\w-]+(\/[\w-]+)*$/.test(name)
  const file = isSafeName ? name : 'invalid-name'
  const page = useApi<ManualPage>(`manual/pages/${file}.json`).answer?.data
  useTitle(page?.title)

  // Scrolls to the URL's anchor, which did not exist yet when the browser looked for it
  const address = useAddress()
  useLayoutEffect(() => {
    const anchor = location.hash.slice(1)
    // If the section is now on another page, this is the link to it
    const moved = page && movedLink(page, anchor)
    if (moved === undefined) document.getElementById(anchor)?.scrollIntoView()
    else goTo(moved, { replace: true })
  }, [page, address])

  if (page === undefined || page.blocks.length === 0) return null

  const sections = page.headings.filter(({ depth }) => depth === 2 || depth === 3)
  const index = entries.findIndex((entry) => entry.name === name)

  return (
    <div class={styles.page}>
      {sections.length > 1 && <Outline sections={sections} />}
      <div>
        <article class={classes('box', text.prose)}>
          {page.blocks.map((block) => (
            <Block {...block} />
          ))}
        </article>
        {index >= 0 && <Neighbours previous={entries[index - 1]} next={entries[index + 1]} />}
      </div>
    </div>
  )
}

/** Puts the page's title before the application's, so that tabs and bookmarks differ. */
function useTitle(title: string | undefined): void {
  useEffect(() => {
    if (title === undefined) return

    const previousTitle = document.title
    const fullTitle = `${title} – ${previousTitle}`
    document.title = fullTitle
    return () => {
      if (document.title === fullTitle) document.title = previousTitle
    }
  }, [title])
}

function Block(block: ManualBlock) {
  // The build has made this markup from our own files. It contains no data of the server or of its users
  if (block.kind === 'html') return <div dangerouslySetInnerHTML={{ __html: block.html }} />

  const { language } = block
  return (
    <div class={text.code}>
      <pre tabIndex={0}>
        {language === 'yaml' || language === 'promql' ? (
          <Highlighted text={block.text} language={language} />
        ) : (
          block.text
        )}
      </pre>
      <CopyButton text={language === 'console' ? commandsOf(block.text) : block.text} label="Copy" />
    </div>
  )
}

/** The text after the prompt `$ `. A line that ends with `\` or `|` continues on the next. */
const commandPattern = /(?<=^\$ )(.*[\\|]\n)*.*/gm

/** The commands of a terminal session, without prompts and output. */
const commandsOf = (session: string): string => session.match(commandPattern)?.join('\n') ?? session

/** A column on wide screens, and folded above the text on others. */
function Outline({ sections }: Readonly<{ sections: readonly ManualHeading[] }>) {
  const links = () =>
    sections.map((section) => (
      <a key={section.anchor} href={`#${section.anchor}`} data-depth={section.depth}>
        {section.text}
      </a>
    ))

  return (
    <nav class={classes(styles.links, styles.outline)} aria-label="On this page">
      <details>
        <Summary>On this page</Summary>
        {links()}
      </details>
      <div>
        <b>On this page</b>
        {links()}
      </div>
    </nav>
  )
}

const Neighbours = ({ previous, next }: Readonly<Record<'previous' | 'next', ManualEntry | undefined>>) => (
  <div class="bar">
    {previous && (
      <LinkButton icon={ArrowLeft} rel="prev" href={manualLink(previous.name)}>
        {previous.title}
      </LinkButton>
    )}
    {next && (
      <LinkButton icon={ArrowRight} rel="next" class="push" href={manualLink(next.name)}>
        {next.title}
      </LinkButton>
    )}
  </div>
)
