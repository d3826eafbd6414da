package health

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// encoder differs from encoding/json in that it ignores the fields' tags, which are for -o json and leave facts out. It
// omits zero fields, and passes every text through its hider.
type encoder struct {
	*hider
	learning bool // only the hider has to see the flags
	out      bytes.Buffer
	err      error // the first
}

// isLeaf reports whether encoding/json can write and read a type as it is.
func isLeaf(t reflect.Type) bool {
	return t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[[]byte]() || t == reflect.TypeFor[metricLines]() ||
		!slices.Contains([]reflect.Kind{reflect.Struct, reflect.Pointer, reflect.Slice, reflect.Map}, t.Kind())
}

// isRecorded reports whether a field of a struct is written.
func isRecorded(field reflect.StructField) bool {
	return field.IsExported() && field.Type.Kind() != reflect.Func
}

func (e *encoder) value(v reflect.Value) {
	if slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map}, v.Kind()) && v.IsNil() {
		e.out.WriteString("null")
		return
	}
	f, hasForm := forms[v.Type()]
	if e.learning && (hasForm || isLeaf(v.Type())) {
		return
	}
	if hasForm {
		plain, err := f.toPlain(v)
		e.err = cmp.Or(e.err, err)
		e.value(plain)
		return
	}
	switch v := e.withoutSecretFlags(v); {
	case v.Kind() == reflect.String:
		e.leaf(reflect.ValueOf(e.text(v.String())))
	case isLeaf(v.Type()):
		e.leaf(v)
	case v.Kind() == reflect.Pointer:
		e.value(v.Elem())
	case v.Kind() == reflect.Slice:
		e.list(v)
	case v.Kind() == reflect.Map:
		e.table(v)
	default:
		e.object(v)
	}
}

func (e *encoder) leaf(v reflect.Value) {
	text, err := json.Marshal(v.Interface())
	e.out.Write(text)
	e.err = cmp.Or(e.err, err)
}

// comma separates an element from the last one, if there is one.
func (e *encoder) comma() {
	if last := e.out.Bytes()[e.out.Len()-1]; last != '[' && last != '{' {
		e.out.WriteByte(',')
	}
}

func (e *encoder) list(v reflect.Value) {
	e.out.WriteByte('[')
	for i := range v.Len() {
		e.comma()
		e.value(v.Index(i))
	}
	e.out.WriteByte(']')
}

func (e *encoder) table(v reflect.Value) {
	e.out.WriteByte('{')
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	for _, key := range keys {
		e.comma()
		e.value(key)
		e.out.WriteByte(':')
		e.value(v.MapIndex(key))
	}
	e.out.WriteByte('}')
}

func (e *encoder) object(v reflect.Value) {
	e.out.WriteByte('{')
	for field, value := range v.Fields() {
		if isRecorded(field) && !value.IsZero() {
			e.comma()
			e.out.WriteString(`"` + field.Name + `":`)
			e.value(value)
		}
	}
	e.out.WriteByte('}')
}
