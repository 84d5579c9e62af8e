// The editor for PromQL, with colours, completion and error marks. It is larger than the rest of the application, so it is loaded after the
// first answer has been drawn.
import { autocompletion, closeBrackets } from '@codemirror/autocomplete'
import { defaultKeymap, history, historyKeymap, insertNewlineAndIndent } from '@codemirror/commands'
import { bracketMatching, HighlightStyle, syntaxHighlighting } from '@codemirror/language'
import { EditorState, Prec } from '@codemirror/state'
import { EditorView, keymap, placeholder } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { PromQLExtension } from '@prometheus-io/codemirror-promql'
import { promqlSupport } from './promql-language.ts'

export type EditorDependencies = Readonly<{
  text: string
  label: string
  hint: string
  changed: (text: string) => void
  run: () => void
  cancel: () => void
}>
export type Editor = Readonly<{ setText: (text: string) => void; focus: (anchor: number, head: number) => void; destroy: () => void }>

const colors = HighlightStyle.define([
  { tag: tags.function(tags.variableName), color: 'var(--main)' },
  { tag: [tags.keyword, tags.modifier, tags.operator], color: 'var(--waiting)' },
  { tag: [tags.string, tags.labelName], color: 'var(--good)' },
  { tag: tags.number, color: 'light-dark(#7b35b8, #d2a8ff)' },
  { tag: tags.comment, color: 'var(--quiet)' },
  { tag: tags.invalid, textDecoration: 'underline wavy var(--bad)' },
])

const editorTheme = EditorView.theme({
  '&': { background: 'var(--raised)', color: 'var(--ink)', border: '1px solid var(--edge)', borderRadius: '5px', maxHeight: '18rem' },
  '&.cm-focused': { outline: '2px solid var(--main)', outlineOffset: '1px' },
  '.cm-scroller': { fontFamily: "ui-monospace, 'DejaVu Sans Mono', monospace", fontSize: '13px', lineHeight: '1.4' },
  '.cm-content': { padding: '0.4rem 0.3rem', caretColor: 'var(--ink)' },
  '.cm-cursor': { borderLeftColor: 'var(--ink)' },
  '.cm-placeholder': { color: 'var(--quiet)' },
  '.cm-tooltip': { background: 'var(--raised)', color: 'var(--ink)', border: '1px solid var(--edge)' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { background: 'var(--main)', color: 'var(--on-main)' },
})

/**
 * Replaces selected text without the browser's own editing. The browser would keep the colours of the old text as a style attribute, which
 * the content security policy forbids, and would report a violation.
 */
function replaceSelected({ inputType, data }: InputEvent, view: EditorView): boolean {
  const { from, to, empty } = view.state.selection.main
  if (inputType !== 'insertText' || data === null || empty || view.composing) return false
  const insert = () => view.state.update(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true })
  const handlers = view.state.facet(EditorView.inputHandler)
  if (!handlers.some((handle) => handle(view, from, to, data, insert))) view.dispatch(insert())
  return true
}

export function openEditor(place: HTMLElement, { text, label, hint, changed, run, cancel }: EditorDependencies): Editor {
  // In a shadow root, CodeMirror sets its styles as objects, which the content security policy allows.
  // Otherwise it would add a style element, which the policy forbids
  const root = place.shadowRoot ?? place.attachShadow({ mode: 'open' })
  const promql = new PromQLExtension().setComplete({ remote: { apiPrefix: 'api/v1', httpMethod: 'GET', httpErrorHandler: () => {} } })
  const view = new EditorView({
    root,
    parent: root,
    state: EditorState.create({
      doc: text,
      extensions: [
        Prec.high(
          keymap.of([
            { key: 'Enter', run: () => (run(), true) },
            { key: 'Shift-Enter', run: insertNewlineAndIndent },
            { key: 'Escape', run: () => (cancel(), true) },
          ]),
        ),
        keymap.of([...historyKeymap, ...defaultKeymap]),
        history(),
        autocompletion(),
        closeBrackets(),
        bracketMatching(),
        syntaxHighlighting(colors),
        promqlSupport(promql),
        placeholder(hint),
        editorTheme,
        EditorView.lineWrapping,
        EditorView.domEventHandlers({ beforeinput: replaceSelected }),
        EditorView.contentAttributes.of({ 'aria-label': label }),
        EditorView.updateListener.of((update) => {
          if (update.docChanged) changed(update.state.doc.toString())
        }),
      ],
    }),
  })
  return {
    setText(next) {
      if (next !== view.state.doc.toString()) view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: next } })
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
