// A component's style sheet. The build gives its classes names that no other sheet has (scripts/build/styles.ts).
declare module '*.module.css' {
  const classes: Readonly<Record<string, string>>
  export default classes
}
declare module 'uplot/dist/uPlot.min.css'
