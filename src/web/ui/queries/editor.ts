// The editor for PromQL, with colours, completion and error marks. It is larger than the rest of the application, so it
// is loaded after the first answer has been drawn.
import { closeBrackets, closeCompletion } from '@codemirror/autocomplete'
import {
  history,
  historyKeymap,
  insertNewlineAndIndent,
  moveLineDown,
  moveLineUp,
  standardKeymap,
  toggleComment,
} from '@codemirror/commands'
import { bracketMatching, HighlightStyle, syntaxHighlighting } from '@codemirror/language'
import { EditorState, Prec } from '@codemirror/state'
import { EditorView, keymap, placeholder } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { PromQLExtension } from '@prometheus-io/codemirror-promql'
import { ownPageHeader } from '../../../../protocols/http/own-page.ts'
import { promqlSupport } from './promql-language.ts'
import { completion } from './completion.ts'

export type EditorDependencies = Readonly<{
  text: string
  /** The field's name for screen readers. */
  label: string
  /** The placeholder of the empty field. */
  hint: string
  changed: (text: string) => void
  run: () => void
  cancel: () => void
}>
export type Editor = Readonly<{
  setText: (text: string) => void
  /** Also selects the text between two offsets, with the cursor at `head`. */
  focus: (anchor: number, head: number) => void
  destroy: () => void
}>

/** The same kinds of tokens as in parts/source-tokens.ts. */
const colors = HighlightStyle.define([
  { tag: [tags.function(tags.variableName), tags.keyword, tags.logicOperator], color: 'var(--code-keyword)' },
  { tag: tags.string, color: 'var(--code-string)' },
  { tag: tags.number, color: 'var(--code-number)' },
  { tag: tags.comment, color: 'var(--quiet)' },
  { tag: tags.invalid, textDecoration: 'underline wavy var(--bad)' },
])

/**
 * The editor has the same measures as the plain field that it replaces (parts/expression.module.css), so that the page
 * does not move.
 */
const editorTheme = EditorView.theme({
  '&': {
    background: 'var(--raised)',
    color: 'var(--ink)',
    border: '1px solid var(--line)',
    borderBottomColor: 'var(--edge)',
    borderRadius: 'var(--radius-m)',
    maxHeight: '18rem',
  },
  '&.cm-focused': { outline: '2px solid var(--main)', outlineOffset: '-1px' },
  '.cm-scroller': { font: 'var(--text-m) / 1.375rem var(--mono)', fontVariantLigatures: 'none' },
  '.cm-content': { padding: 'var(--space-2) 0', caretColor: 'var(--ink)' },
  '.cm-line': { padding: '0 var(--space-3)' },
  '.cm-placeholder': { color: 'var(--quiet)' },
  '&.cm-focused .cm-matchingBracket': {
    background: 'var(--hover)',
    outline: '1px solid var(--line)',
    borderRadius: '2px',
  },
  '&.cm-focused .cm-nonmatchingBracket': { background: 'var(--bad-ground)' },
  '.cm-snippetField': { background: 'var(--main-ground)' },
  '.cm-tooltip': {
    background: 'var(--floating)',
    color: 'var(--ink)',
    border: '1px solid var(--line)',
    borderRadius: 'var(--radius-m)',
    boxShadow: 'var(--shadow-floating)',
    font: 'var(--text-s) / 1.5 var(--sans)',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': {
    padding: 'var(--space-1)',
    maxHeight: '17rem',
    maxWidth: 'min(40rem, 100vw - 2rem)',
    font: 'var(--text-s) / 1.5 var(--mono)',
    fontVariantLigatures: 'none',
    scrollbarWidth: 'thin',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': {
    display: 'flex',
    alignItems: 'baseline',
    gap: 'var(--space-5)',
    padding: '0.3125rem var(--space-2)',
    borderRadius: 'var(--radius-s)',
  },
  '.cm-tooltip-autocomplete ul li:hover': { background: 'var(--hover)' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': {
    background: 'var(--main-ground)',
    color: 'inherit',
    boxShadow: 'inset 2px 0 var(--main)',
  },
  '.cm-completionLabel': { overflow: 'hidden', textOverflow: 'ellipsis' },
  '.cm-completionMatchedText': { color: 'var(--main)', fontWeight: '600', textDecoration: 'none' },
  '.cm-completionDetail': { marginLeft: 'auto', color: 'var(--quiet)', font: 'var(--text-xs) var(--sans)' },
  '.cm-tooltip.cm-completionInfo': { marginInline: 'var(--space-1)', padding: 'var(--space-2) var(--space-3)' },
  '.cm-tooltip-lint': { maxWidth: 'min(32rem, 100vw - 2rem)' },
  '.cm-diagnostic': { margin: '0', padding: 'var(--space-2) var(--space-3)', borderRadius: 'var(--radius-s)' },
  '.cm-diagnostic-error': { borderLeft: '3px solid var(--bad)' },
  '.cm-diagnostic-warning': { borderLeft: '3px solid var(--waiting)' },
  '.cm-lintRange-error': {
    backgroundImage: 'none',
    textDecoration: 'underline wavy var(--bad)',
    textUnderlineOffset: '3px',
  },
  '.cm-lintPoint:after': { borderBottomColor: 'var(--bad)' },
})

/**
 * Replaces selected text without the browser's own editing. The browser would keep the colours of the old text as a
 * style attribute, which the content security policy forbids, and would report a violation.
 */
function replaceSelected({ inputType, data }: InputEvent, view: EditorView): boolean {
  const { from, to, empty } = view.state.selection.main
  if (inputType !== 'insertText' || data === null || empty || view.composing) return false

  const insert = () =>
    view.state.update(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true })
  // As with normal typing, extensions go first: `closeBrackets`, for example, wraps the selection
  const handlers = view.state.facet(EditorView.inputHandler)
  const isHandled = handlers.some((handle) => handle(view, from, to, data, insert))
  if (!isHandled) view.dispatch(insert())
  return true
}

export function openEditor(
  container: HTMLElement,
  { text, label, hint, changed, run, cancel }: EditorDependencies,
): Editor {
  // In a shadow root, CodeMirror sets its styles as objects, which the content security policy allows.
  // Otherwise it would add a style element, which the policy forbids
  const root = container.shadowRoot ?? container.attachShadow({ mode: 'open' })
  const promql = new PromQLExtension().setComplete({
    remote: { apiPrefix: 'api/v1', httpMethod: 'GET', httpErrorHandler: () => {}, fetchFn: fetchSuggestions },
  })

  // A key's handler returns true to say that it has handled the key
  const cancelQuery = (): boolean => {
    cancel()
    return true
  }
  const runQuery = (target: EditorView): boolean => {
    closeCompletion(target)
    run()
    return true
  }

  const view = new EditorView({
    root,
    parent: root,
    state: EditorState.create({
      doc: text,
      extensions: [
        Prec.high(
          keymap.of([
            { key: 'Enter', run: runQuery },
            { key: 'Shift-Enter', run: insertNewlineAndIndent },
            { key: 'Escape', run: cancelQuery },
          ]),
        ),
        // `defaultKeymap` would add kilobytes of commands for long programs
        keymap.of([
          ...historyKeymap,
          ...standardKeymap,
          { key: 'Mod-/', run: toggleComment },
          { key: 'Alt-ArrowUp', run: moveLineUp },
          { key: 'Alt-ArrowDown', run: moveLineDown },
        ]),
        history(),
        completion(),
        closeBrackets(),
        bracketMatching(),
        syntaxHighlighting(colors),
        promqlSupport(promql),
        placeholder(hint),
        editorTheme,
        EditorView.lineWrapping,
        EditorView.domEventHandlers({ beforeinput: replaceSelected }),
        EditorView.contentAttributes.of({ 'aria-label': label, tabindex: '0' }),
        EditorView.updateListener.of((update) => {
          if (update.docChanged) changed(update.state.doc.toString())
        }),
      ],
    }),
  })
  return {
    setText(next) {
      if (next !== view.state.doc.toString())
        view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: next } })
    },
    focus(anchor, head) {
      view.focus()
      view.dispatch({ selection: { anchor, head } })
    },
    destroy() {
      view.destroy()
      promql.destroy()
    },
  }
}

/** Some suggestions are better than none while samples cannot be read. */
function fetchSuggestions(input: RequestInfo, init?: RequestInit): Promise<Response> {
  const url = new URL(typeof input === 'string' ? input : input.url, document.baseURI)
  url.searchParams.set('partial_response', 'true')
  const headers = new Headers(init?.headers)
  headers.set(ownPageHeader, '1')
  return fetch(url, { ...init, headers })
}
