package warning

import "reflect"

// Shortfalls returns those among the exported fields and the elements of a result, at any depth. The result must be one
// that JSON can encode, and so has no cycle.
func Shortfalls[T any](result T) []Warning { return appendShortfalls(nil, reflect.ValueOf(result)) }

func appendShortfalls(found []Warning, v reflect.Value) []Warning {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return appendShortfalls(found, v.Elem())
	case reflect.Struct:
		return appendFromStruct(found, v)
	case reflect.Slice, reflect.Array, reflect.Map:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return found
		}
		for _, element := range v.Seq2() {
			found = appendShortfalls(found, element)
		}
	}
	return found
}

func appendFromStruct(found []Warning, v reflect.Value) []Warning {
	if v.Type() == reflect.TypeFor[Warning]() {
		if w, _ := reflect.TypeAssert[Warning](v); w.shortfall {
			found = append(found, w)
		}
		return found
	}
	for field, value := range v.Fields() {
		encoded := field.IsExported() || field.Anonymous
		if encoded && field.Tag.Get("json") != "-" {
			found = appendShortfalls(found, value)
		}
	}
	return found
}
