import { parseXml, XmlElement } from '@rgrove/parse-xml'
import { messageOf, PromhiveError } from '../base/errors.ts'

/** An element of an XML response. A missing element acts as an empty one, so that paths need no null checks. */
export class Xml {
  readonly #element: XmlElement | null
  readonly #document: string
  constructor(element: XmlElement | null, document: string) {
    this.#element = element
    this.#document = document
  }
  get name(): string {
    return this.#element?.name ?? ''
  }
  get exists(): boolean {
    return this.#element !== null
  }
  /** All text in the element. */
  get text(): string {
    return this.#element?.text ?? ''
  }
  /** The raw text between the element's tags: `a &amp; b`. */
  get source(): string {
    const children = this.#element?.children ?? []
    return children.length === 0 ? '' : this.#document.slice(children[0]!.start, children.at(-1)!.end)
  }
  attribute(name: string): string {
    return this.#element?.attributes[name] ?? ''
  }
  /** The child elements: all of them, or those with this name. */
  all(name?: string): Xml[] {
    const elements = (this.#element?.children ?? []).filter((child) => child instanceof XmlElement)
    return elements
      .filter((child) => name === undefined || child.name === name)
      .map((child) => new Xml(child, this.#document))
  }
  /** The first descendant on this path: `get('placement', 'availabilityZone')`. */
  get(...path: readonly string[]): Xml {
    return path.reduce<Xml>((parent, name) => parent.all(name)[0] ?? new Xml(null, ''), this)
  }
}

/** Returns the root element. Throws DISCOVERY if the text is not XML, or if the root has another name. */
export function readXml(bytes: Uint8Array, name: string): Xml {
  let root: Xml
  try {
    const text = new TextDecoder().decode(bytes)
    root = new Xml(parseXml(text, { includeOffsets: true }).root, text)
  } catch (thrown) {
    throw new PromhiveError('DISCOVERY', `the answer is no XML: ${messageOf(thrown).split('\n')[0]}`, {}, thrown)
  }
  if (root.name !== name) throw new PromhiveError('DISCOVERY', `expected <${name}>, found <${root.name}>`)
  return root
}
