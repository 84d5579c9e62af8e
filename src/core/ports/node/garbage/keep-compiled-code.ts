// Keeps V8 from discarding compiled code in a forced garbage collection.
//
// When a class has no living instance, V8 forgets the shape (hidden class) of its instances, and discards all code that
// was compiled for that shape. Between two queries, most classes of the query engine have no instance, so a collection
// would cost a worker over a hundred optimized functions.
//
// V8 keeps a shape if it has already marked the class as reachable. In a forced collection, it checks this right after
// it has marked the objects on the stack. So the classes must be on the stack during the collection. A flag in
// heap-flags.js lifts V8's limit on the number of collections for which it keeps a shape.
//
// That order is internal to V8. If it changes, queries get slower, but nothing fails except this file's test.

type Class = Readonly<{ prototype: object }>

/** The build replaces this name with a list of the bundle's classes (scripts/build/class-list.ts). */
declare const BUNDLED_CLASSES: readonly Class[] | undefined

/** A program that runs from its sources has no such list. */
const bundledClasses = (): readonly Class[] => (typeof BUNDLED_CLASSES === 'undefined' ? [] : BUNDLED_CLASSES)

/** Calls `collect`, and keeps the code that was compiled for instances of `classes`. */
export function keepingCompiledCode(collect: () => void, classes = bundledClasses()): void {
  const keptClasses = [Object, Array, ...classes]
  // The arguments are unused. Passing them only puts them on the stack
  const collectWithArguments: (...onStack: object[]) => void = () => collect()
  // The prototypes are passed too, because V8 drops a shape after a few collections in which its prototype is unmarked
  collectWithArguments(...keptClasses, ...keptClasses.map(({ prototype }) => prototype))
}
