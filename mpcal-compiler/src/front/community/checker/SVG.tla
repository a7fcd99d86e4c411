-------------------------------- MODULE SVG --------------------------------
\* The evaluator adds SVGElemToString, NodeOfRingNetwork, NodesOfDirectedMultiGraph and PointOnLine.
LOCAL INSTANCE Sequences
LOCAL INSTANCE TLC
LOCAL Files == INSTANCE IOUtils

SVGElem(tag, attributes, parts, content) == [name |-> tag, attrs |-> attributes, children |-> parts, innerText |-> content]
Group(parts, attributes) == SVGElem("g", attributes, parts, "")
Svg(parts, attributes) == SVGElem("svg", attributes, parts, "")

\* An element without children. Its geometry takes precedence over the other attributes.
LOCAL Shape(tag, geometry, attributes, content) ==
  SVGElem(tag, [key \in DOMAIN geometry |-> ToString(geometry[key])] @@ attributes, <<>>, content)

Line(a, b, c, d, attributes) == Shape("line", [x1 |-> a, y1 |-> b, x2 |-> c, y2 |-> d], attributes, "")
Circle(a, b, radius, attributes) == Shape("circle", [cx |-> a, cy |-> b, r |-> radius], attributes, "")
Rect(a, b, w, h, attributes) == Shape("rect", [x |-> a, y |-> b, width |-> w, height |-> h], attributes, "")
Text(a, b, content, attributes) == Shape("text", [x |-> a, y |-> b], attributes, content)
Image(a, b, w, h, link, attributes) ==
  Shape("image", [x |-> a, y |-> b, width |-> w, height |-> h], ("xlink:href" :> link) @@ attributes, "")

SVGDoc(part, a, b, w, h, attributes) ==
  LET view == ToString(a) \o " " \o ToString(b) \o " " \o ToString(w) \o " " \o ToString(h)
      namespaces == ("xmlns:xlink" :> "http://www.w3.org/1999/xlink") @@ ("xmlns" :> "http://www.w3.org/2000/svg")
  IN Svg(<<part>>, namespaces @@ ("viewBox" :> view) @@ attributes)

SVGSerialize(picture, prefix, frame) ==
  Files!Serialize(SVGElemToString(picture), prefix \o Files!zeroPadN(frame, 3) \o ".svg",
                  [format |-> "TXT", charset |-> "UTF-8", openOptions |-> <<>>])
============================================================================
