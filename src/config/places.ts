// Names for two special places in a configuration file, as the schemas of src/core/schema/schema.ts write them.

/** The path of a file's top level, for `schema.read`. Paths such as `global.scrape_interval` are built from it. */
export const rootPath = ''

/** Stands in place of a key in `report` and `reader.problemIn`, if a problem concerns a section as a whole. */
export const wholeSection = null
