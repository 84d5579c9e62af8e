// Joins the classes of an element.

/** Leaves out whatever is not a name, so that `isOpen && styles.open` works. */
export const classes = (...names: readonly unknown[]): string =>
  names.filter((name) => typeof name === 'string' && name !== '').join(' ')
