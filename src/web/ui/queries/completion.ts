// Decides when the query editor preselects a suggestion.
//
// Enter both runs a query and accepts the selected suggestion. So a suggestion is selected only while a name is
// incomplete, or by the arrow keys: after `up` or `sum(up)`, Enter must run the query, however long the user has
// paused.
import {
  acceptCompletion,
  autocompletion,
  currentCompletions,
  setSelectedCompletion,
  type Completion,
} from '@codemirror/autocomplete'
import type { Extension } from '@codemirror/state'
import { EditorView, keymap, type ViewUpdate } from '@codemirror/view'

/** Indexes in the list of suggestions. */
const firstSuggestion = 0
const noSelection = -1
const nameLengthMax = 500

/** @param typed the text before the caret. */
function needsCompletion(typed: string, suggestions: readonly Completion[]): boolean {
  const beginsLabelOrValue = /(\{|[=~]\s*["'])$/.test(typed)
  if (beginsLabelOrValue) return true

  // A name is incomplete unless it already equals one of the suggestions
  const [lastWord] = /[\p{L}\d_:.]*$/u.exec(typed)!
  const isName = /^[\p{L}_]/u.test(lastWord)
  return isName && !suggestions.some(({ label }) => label.length >= lastWord.length && typed.endsWith(label))
}

function selectFirstIfNeeded({ view, state, startState, docChanged }: ViewUpdate): void {
  const suggestions = currentCompletions(state)
  if (suggestions.length === 0) return
  const isUnchanged = !docChanged && suggestions === currentCompletions(startState)
  if (isUnchanged) return

  const caret = state.selection.main.head
  const typed = state.sliceDoc(Math.max(0, caret - nameLengthMax), caret)
  view.dispatch({ effects: setSelectedCompletion(needsCompletion(typed, suggestions) ? firstSuggestion : noSelection) })
}

export const completion = (): Extension => [
  autocompletion({ icons: false, selectOnOpen: false }),
  EditorView.updateListener.of(selectFirstIfNeeded),
  keymap.of([{ key: 'Tab', run: acceptCompletion }]),
]
