# Weft keeps out what would break the editor: wrong values, frames inside each other, and scripts in text.
extends: woven-canvas

# The backend puts the role and the name into each token.
identity: {user.userId: sub, user.name: name}
defaultRole: writer
roles:
  teacher: {create: true, change: all, delete: all, unlock: true}
  writer:  {create: true, change: all, delete: all}
  student: {create: true, change: own, delete: own}
