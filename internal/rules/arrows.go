package rules

// IsChosen reports whether a field is among [Config.Chosen]. The key and the name are canonical JSON.
func (s *Set) IsChosen(key, name string) bool {
	c := s.components[string(suffixIn([]byte(key))[1:])]
	return c != nil && c.fields[name] != nil && c.fields[name].chosen
}

func prepared(spots []Spot) (list []Spot) {
	for _, spot := range spots {
		spot.prepare()
		list = append(list, spot)
	}
	return list
}
