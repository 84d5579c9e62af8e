// Shows texts in Markdown or HTML. They are parsed into a separate document, in which nothing is executed or loaded. Then only allowed elements
// are copied to the page.
import { Fragment, h, type ComponentChildren, type VNode } from 'preact'
import { useMemo } from 'preact/hooks'
import { followed } from '../links.ts'
import { htmlOf } from '../markdown.ts'
import type { PanelProps } from './props.ts'
import { readable, type Scope } from '../variables/variables.ts'

const kept = new Set(['h1', 'h2', 'h3', 'h4', 'h5', 'h6', 'p', 'ul', 'ol', 'li', 'b', 'strong', 'i', 'em', 'code', 'pre', 'blockquote', 'table', 'thead', 'tbody', 'tr', 'th', 'td', 'br', 'hr', 'small', 'sub', 'sup', 'dl', 'dt', 'dd']) // prettier-ignore
/** Elements whose content is not text, and is removed as well. */
const dropped = new Set([
  'script',
  'style',
  'template',
  'iframe',
  'object',
  'embed',
  'svg',
  'math',
  'noscript',
  'head',
  'title',
  'form',
  'select',
  'video',
  'audio',
])
const nodesMax = 5_000
/** Attributes that would have no effect, but about which the browser would complain because of the content security policy. */
const reported = /\s(?:on\w+|style)\s*=\s*(?:"[^"]*"|'[^']*'|[^\s>]+)/gi

type Built = { left: number; missing: Set<string> }

function nodesOf(parent: Node, scope: Scope, time: string, built: Built, depth = 0): ComponentChildren[] {
  return Array.from(parent.childNodes, (node, i): ComponentChildren => {
    if (node.nodeType === Node.TEXT_NODE) return node.textContent
    if (!(node instanceof Element) || built.left-- <= 0 || depth > 50) return null
    const name = node.localName
    if (name === 'img') {
      const text = node.getAttribute('alt') ?? ''
      if (text === '') built.missing.add('pictures')
      return text
    }
    if (dropped.has(name)) {
      built.missing.add(`what stands in <${name}>`)
      return null
    }
    const inside = nodesOf(node, scope, time, built, depth + 1)
    if (name === 'a') {
      const url = node.getAttribute('href') ?? ''
      const link = followed({ title: '', url, tags: [], keepsTime: false, keepsVariables: false, opensNew: false }, scope, time)
      if (link === null || inside.every((one) => one === null || one === '')) return <Fragment key={i}>{inside}</Fragment>
      return (
        <a key={i} href={link.href} {...(link.isElsewhere && { target: '_blank', rel: 'noopener noreferrer' })}>
          {inside}
        </a>
      )
    }
    // The page has its own headings of higher levels
    const shown = /^h[1-6]$/.test(name) ? 'h4' : name
    if (kept.has(name)) return h(shown, { key: i }, ['br', 'hr'].includes(name) ? null : inside) as VNode
    return name === 'div' || name === 'center' ? <div key={i}>{inside}</div> : <Fragment key={i}>{inside}</Fragment>
  })
}

export default function TextPanel({ panel, scope, time }: PanelProps) {
  const { content = '', mode = 'markdown' } = panel.options
  const text = readable(content, scope)
  const { nodes, missing } = useMemo(() => {
    if (mode === 'code') return { nodes: [<pre key="code">{text}</pre>], missing: [] }
    const html = (mode === 'html' ? text : htmlOf(text)).replace(reported, ' ')
    const parsed = new DOMParser().parseFromString(html, 'text/html')
    const built: Built = { left: nodesMax, missing: new Set() }
    return { nodes: nodesOf(parsed.body, scope, time, built), missing: [...built.missing] }
  }, [text, mode, time])
  return (
    <div class="text-of" tabIndex={0} role="group" aria-label={panel.title || 'Text'}>
      {nodes}
      {missing.length > 0 && <p class="quiet small">not shown: {missing.join(', ')}</p>}
    </div>
  )
}
