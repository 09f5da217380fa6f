# Weft keeps out what would break the editor: wrong values, frames inside each other, and scripts in text.
extends: woven-canvas
