// Reads and draws the shapes of the Woven Canvas editor, from a backend.

export { Board, readBoard } from './board.js'
export { htmlToText, textToHtml } from './text.js'
export type { NewShape, Shape, ShapeKind } from './types.js'
