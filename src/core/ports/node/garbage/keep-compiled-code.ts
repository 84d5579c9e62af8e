// Keeps V8 from discarding compiled code in a forced garbage collection.
//
// When a class has no living instance, V8 forgets the shape of its instances, and discards all code that was compiled
// for that shape. Between two queries this is true of most classes of the engine, so a collection would cost a worker
// over a hundred optimized functions. V8 spares a shape whose class it has already marked, and in a forced collection
// it decides this right after it has marked the stack. So the classes must be on the stack during the collection.
//
// That order is internal to V8. If it changes, queries get slower, but nothing fails except this file's test.

type Class = Readonly<{ prototype: object }>

/** The build replaces this name with a list of the bundle's classes (scripts/build/class-list.ts). */
declare const BUNDLED_CLASSES: readonly Class[] | undefined

/** A program that runs from its sources has no such list. */
const bundledClasses = (): readonly Class[] => (typeof BUNDLED_CLASSES === 'undefined' ? [] : BUNDLED_CLASSES)

/** Calls `collect`, and keeps the code that was compiled for instances of `classes`. */
export function keepingCompiledCode(collect: () => void, classes = bundledClasses()): void {
  const kept = [Object, Array, ...classes]
  const collectWithArguments: (...onStack: object[]) => void = () => collect()
  // Without its prototype, a shape would age with each collection, and be dropped after a few
  collectWithArguments(...kept, ...kept.map(({ prototype }) => prototype))
}
