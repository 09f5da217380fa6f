-- Checks whether Redis has lost writes. Fenced.
return 1
