/*! Generated from the directory `viewer` by `npm run build`. Do not edit.

Includes preact 10.29.8

The MIT License (MIT)

Copyright (c) 2015-present Jason Miller

Permission is hereby granted, free of charge, to any person obtaining a copy
of this software and associated documentation files (the "Software"), to deal
in the Software without restriction, including without limitation the rights
to use, copy, modify, merge, publish, distribute, sublicense, and/or sell
copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all
copies or substantial portions of the Software.

THE SOFTWARE IS PROVIDED "AS IS", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR
IMPLIED, INCLUDING BUT NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY,
FITNESS FOR A PARTICULAR PURPOSE AND NONINFRINGEMENT. IN NO EVENT SHALL THE
AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES OR OTHER
LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM,
OUT OF OR IN CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE
SOFTWARE.
*/
"use strict";(()=>{var ge,x,ct,vn,z,st,ut,pt,De,pe,ne,mt,Ue,Ve,We,wn,de={},he=[],xn=/acit|ex(?:s|g|n|p|$)|rph|grid|ows|mnc|ntw|ine[ch]|zoo|^ord|itera/i,ye=Array.isArray;function W(t,e){
for(var n in e)t[n]=e[n];return t}function Be(t){t&&t.parentNode&&t.parentNode.removeChild(t)}function Sn(t,e,n){var r,s,o,i={};for(o in e)o=="key"?r=e[o]:o=="r\
ef"?s=e[o]:i[o]=e[o];if(arguments.length>2&&(i.children=arguments.length>3?ge.call(arguments,2):n),typeof t=="function"&&t.defaultProps!=null)for(o in t.defaultProps)
i[o]===void 0&&(i[o]=t.defaultProps[o]);return me(t,i,r,s,null)}function me(t,e,n,r,s){var o={type:t,props:e,key:n,ref:r,__k:null,__:null,__b:0,__e:null,__c:null,
constructor:void 0,__v:s??++ct,__i:-1,__u:0};return s==null&&x.vnode!=null&&x.vnode(o),o}function $(t){return t.children}function fe(t,e){this.props=t,this.context=e}function X(t,e){if(e==null)return t.__?X(t.__,t.__i+1):null;for(var n;e<t.__k.length;e++)
if((n=t.__k[e])!=null&&n.__e!=null)return n.__e;return typeof t.type=="function"?X(t):null}function kn(t){if(t.__P&&t.__d){var e=t.__v,n=e.__e,r=[],s=[],o=W({},
e);o.__v=e.__v+1,x.vnode&&x.vnode(o),Ge(t.__P,o,e,t.__n,t.__P.namespaceURI,32&e.__u?[n]:null,r,n??X(e),!!(32&e.__u),s),o.__v=e.__v,o.__.__k[o.__i]=o,gt(r,o,s),e.
__e=e.__=null,o.__e!=n&&ft(o)}}function ft(t){if((t=t.__)!=null&&t.__c!=null)return t.__e=t.__c.base=null,t.__k.some(function(e){if(e!=null&&e.__e!=null)return t.
__e=t.__c.base=e.__e}),ft(t)}function it(t){(!t.__d&&(t.__d=!0)&&z.push(t)&&!_e.__r++||st!=x.debounceRendering)&&((st=x.debounceRendering)||ut)(_e)}function _e(){
try{for(var t,e=1;z.length;)z.length>e&&z.sort(pt),t=z.shift(),e=z.length,kn(t)}finally{z.length=_e.__r=0}}function dt(t,e,n,r,s,o,i,u,c,l,m){var d,p,f,_,h,g,y=r&&
r.__k||he,v=e.length;for(c=Mn(n,e,y,c,v),d=0;d<v;d++)(f=n.__k[d])!=null&&(p=f.__i!=-1&&y[f.__i]||de,f.__i=d,g=Ge(t,f,p,s,o,i,u,c,l,m),_=f.__e,f.ref&&p.ref!=f.ref&&
(p.ref&&ze(p.ref,null,f),m.push(f.ref,f.__c||_,f)),h==null&&_!=null&&(h=_),4&f.__u?(c=ht(f,c,t),p.__e&&(p.__e=null)):typeof f.type=="function"&&g!==void 0?c=g:_&&
(c=_.nextSibling),f.__u&=-7);return n.__e=h,c}function Mn(t,e,n,r,s){var o,i,u,c,l,m=n.length,d=m,p=0;for(t.__k=new Array(s),o=0;o<s;o++)(i=e[o])!=null&&typeof i!=
"boolean"&&typeof i!="function"?(typeof i=="string"||typeof i=="number"||typeof i=="bigint"||i.constructor==String?i=t.__k[o]=me(null,i,null,null,null):ye(i)?i=
t.__k[o]=me($,{children:i},null,null,null):i.constructor===void 0&&i.__b>0?i=t.__k[o]=me(i.type,i.props,i.key,i.ref?i.ref:null,i.__v):t.__k[o]=i,c=o+p,i.__=t,i.
__b=t.__b+1,u=null,(l=i.__i=En(i,n,c,d))!=-1&&(d--,(u=n[l])&&(u.__u|=2)),u==null||u.__v==null?(l==-1&&(s>m?p--:s<m&&p++),typeof i.type!="function"&&(i.__u|=4)):
l!=c&&(l==c-1?p--:l==c+1?p++:(l>c?p--:p++,i.__u|=4))):t.__k[o]=null;if(d)for(o=0;o<m;o++)(u=n[o])!=null&&(2&u.__u)==0&&(u.__e==r&&(r=X(u)),bt(u,u));return r}function ht(t,e,n){
var r,s;if(typeof t.type=="function"){for(r=t.__k,s=0;r&&s<r.length;s++)r[s]&&(r[s].__=t,e=ht(r[s],e,n));return e}t.__e!=e&&(e&&t.type&&!e.parentNode&&(e=X(t)),
e=n.insertBefore(t.__e,e||null));do e=e&&e.nextSibling;while(e!=null&&e.nodeType==8);return e}function En(t,e,n,r){var s,o,i,u=t.key,c=t.type,l=e[n],m=l!=null&&(2&l.__u)==0;if(l===null&&u==null||m&&u==l.key&&c==l.type)return n;if(r>(m?1:0)){for(s=n-1,o=n+
1;s>=0||o<e.length;)if((l=e[i=s>=0?s--:o++])!=null&&(2&l.__u)==0&&u==l.key&&c==l.type)return i}return-1}function at(t,e,n){e[0]=="-"?t.setProperty(e,n??""):t[e]=
n==null?"":typeof n!="number"||xn.test(e)?n:n+"px"}function ue(t,e,n,r,s){var o,i;e:if(e=="style")if(typeof n=="string")t.style.cssText=n;else{if(typeof r=="str\
ing"&&(t.style.cssText=r=""),r)for(e in r)n&&e in n||at(t.style,e,"");if(n)for(e in n)r&&n[e]==r[e]||at(t.style,e,n[e])}else if(e[0]=="o"&&e[1]=="n")o=e!=(e=e.replace(
mt,"$1")),i=e.toLowerCase(),e=i in t||e=="onFocusOut"||e=="onFocusIn"?i.slice(2):e.slice(2),t.l||(t.l={}),t.l[e+o]=n,n?r?n[ne]=r[ne]:(n[ne]=Ue,t.addEventListener(
e,o?We:Ve,o)):t.removeEventListener(e,o?We:Ve,o);else{if(s=="http://www.w3.org/2000/svg")e=e.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(e!="width"&&
e!="height"&&e!="href"&&e!="list"&&e!="form"&&e!="tabIndex"&&e!="download"&&e!="rowSpan"&&e!="colSpan"&&e!="role"&&e!="popover"&&e in t)try{t[e]=n??"";break e}catch{}
typeof n=="function"||(n==null||n===!1&&e[4]!="-"?t.removeAttribute(e):t.setAttribute(e,e=="popover"&&n==1?"":n))}}function lt(t){return function(e){if(this.l){
var n=this.l[e.type+t];if(e[pe]==null)e[pe]=Ue++;else if(e[pe]<n[ne])return;return n(x.event?x.event(e):e)}}}function Ge(t,e,n,r,s,o,i,u,c,l){var m,d,p,f,_,h,g,
y,v,w,k,b,T,H,D,V,N=e.type;if(e.constructor!==void 0)return null;128&n.__u&&(c=!!(32&n.__u),o=[u=e.__e=n.__e]),(m=x.__b)&&m(e);e:if(typeof N=="function"){d=i.length;
try{if(v=e.props,w=N.prototype&&N.prototype.render,k=(m=N.contextType)&&r[m.__c],b=m?k?k.props.value:m.__:r,n.__c?y=(p=e.__c=n.__c).__=p.__E:(w?e.__c=p=new N(v,
b):(e.__c=p=new fe(v,b),p.constructor=N,p.render=Rn),k&&k.sub(p),p.state||(p.state={}),p.__n=r,f=p.__d=!0,p.__h=[],p._sb=[]),w&&p.__s==null&&(p.__s=p.state),w&&
N.getDerivedStateFromProps!=null&&(p.__s==p.state&&(p.__s=W({},p.__s)),W(p.__s,N.getDerivedStateFromProps(v,p.__s))),_=p.props,h=p.state,p.__v=e,f)w&&N.getDerivedStateFromProps==
null&&p.componentWillMount!=null&&p.componentWillMount(),w&&p.componentDidMount!=null&&p.__h.push(p.componentDidMount);else{if(w&&N.getDerivedStateFromProps==null&&
v!==_&&p.componentWillReceiveProps!=null&&p.componentWillReceiveProps(v,b),e.__v==n.__v||!p.__e&&p.shouldComponentUpdate!=null&&p.shouldComponentUpdate(v,p.__s,
b)===!1){e.__v!=n.__v&&(p.props=v,p.state=p.__s,p.__d=!1),e.__e=n.__e,e.__k=n.__k,e.__k.some(function(G){G&&(G.__=e)}),he.push.apply(p.__h,p._sb),p._sb=[],p.__h.
length&&i.push(p),u=X(n);break e}p.componentWillUpdate!=null&&p.componentWillUpdate(v,p.__s,b),w&&p.componentDidUpdate!=null&&p.__h.push(function(){p.componentDidUpdate(
_,h,g)})}if(p.context=b,p.props=v,p.__P=t,p.__e=!1,T=x.__r,H=0,w)p.state=p.__s,p.__d=!1,T&&T(e),m=p.render(p.props,p.state,p.context),he.push.apply(p.__h,p._sb),
p._sb=[];else do p.__d=!1,T&&T(e),m=p.render(p.props,p.state,p.context),p.state=p.__s;while(p.__d&&++H<25);p.state=p.__s,p.getChildContext!=null&&(r=W(W({},r),p.
getChildContext())),w&&!f&&p.getSnapshotBeforeUpdate!=null&&(g=p.getSnapshotBeforeUpdate(_,h)),D=m!=null&&m.type===$&&m.key==null?yt(m.props.children):m,u=dt(t,
ye(D)?D:[D],e,n,r,s,o,i,u,c,l),p.base=e.__e,e.__u&=-161,p.__h.length&&i.push(p),y&&(p.__E=p.__=null)}catch(G){if(i.length=d,e.__v=null,c||o!=null){if(G.then){for(e.
__u|=c?160:128;u&&u.nodeType==8&&u.nextSibling;)u=u.nextSibling;o!=null&&(o[o.indexOf(u)]=null),e.__e=u}else if(o!=null)for(V=o.length;V--;)Be(o[V])}else e.__e=
n.__e;e.__k==null&&(e.__k=n.__k||[]),G.then||_t(e),x.__e(G,e,n)}}else o==null&&e.__v==n.__v?(e.__k=n.__k,e.__e=n.__e):u=e.__e=$n(n.__e,e,n,r,s,o,i,c,l);return(m=
x.diffed)&&m(e),128&e.__u?void 0:u}function _t(t){t&&(t.__c&&(t.__c.__e=!0),t.__k&&t.__k.some(_t))}function gt(t,e,n){for(var r=0;r<n.length;r++)ze(n[r],n[++r],
n[++r]);x.__c&&x.__c(e,t),t.some(function(s){try{t=s.__h,s.__h=[],t.some(function(o){o.call(s)})}catch(o){x.__e(o,s.__v)}})}function yt(t){return typeof t!="obj\
ect"||t==null||t.__b>0?t:ye(t)?t.map(yt):t.constructor!==void 0?null:W({},t)}function $n(t,e,n,r,s,o,i,u,c){var l,m,d,p,f,_,h,g=n.props||de,y=e.props,v=e.type;if(v==
"svg"?s="http://www.w3.org/2000/svg":v=="math"?s="http://www.w3.org/1998/Math/MathML":s||(s="http://www.w3.org/1999/xhtml"),o!=null){for(l=0;l<o.length;l++)if((f=
o[l])&&"setAttribute"in f==!!v&&(v?f.localName==v:f.nodeType==3)){t=f,o[l]=null;break}}if(t==null){if(v==null)return document.createTextNode(y);t=document.createElementNS(
s,v,y.is&&y),u&&(x.__m&&x.__m(e,o),u=!1),o=null}if(v==null)g===y||u&&t.data==y||(t.data=y);else{if(o=v=="textarea"&&y.defaultValue!=null?null:o&&ge.call(t.childNodes),
!u&&o!=null)for(g={},l=0;l<t.attributes.length;l++)g[(f=t.attributes[l]).name]=f.value;for(l in g)f=g[l],l=="dangerouslySetInnerHTML"?d=f:l=="children"||l in y||
l=="value"&&"defaultValue"in y||l=="checked"&&"defaultChecked"in y||ue(t,l,null,f,s);for(l in y)f=y[l],l=="children"?p=f:l=="dangerouslySetInnerHTML"?m=f:l=="va\
lue"?_=f:l=="checked"?h=f:u&&typeof f!="function"||g[l]===f||ue(t,l,f,g[l],s);if(m)u||d&&(m.__html==d.__html||m.__html==t.innerHTML)||(t.innerHTML=m.__html),e.__k=
[];else if(d&&(t.innerHTML=""),dt(e.type=="template"?t.content:t,ye(p)?p:[p],e,n,r,v=="foreignObject"?"http://www.w3.org/1999/xhtml":s,o,i,o?o[0]:n.__k&&X(n,0),
u,c),o!=null)for(l=o.length;l--;)Be(o[l]);u&&v!="textarea"||(l="value",v=="progress"&&_==null?t.removeAttribute("value"):_!=null&&(_!==t[l]||v=="progress"&&!_||
v=="option"&&_!=g[l])&&ue(t,l,_,g[l],s),l="checked",h!=null&&h!=t[l]&&ue(t,l,h,g[l],s))}return t}function ze(t,e,n){try{if(typeof t=="function"){var r=typeof t.
__u=="function";r&&t.__u(),r&&e==null||(t.__u=t(e))}else t.current=e}catch(s){x.__e(s,n)}}function bt(t,e,n){var r,s;if(x.unmount&&x.unmount(t),(r=t.ref)&&(r.current&&
r.current!=t.__e||ze(r,null,e)),(r=t.__c)!=null){if(r.componentWillUnmount)try{r.componentWillUnmount()}catch(o){x.__e(o,e)}r.base=r.__P=r.__n=null}if(r=t.__k)for(s=
0;s<r.length;s++)r[s]&&bt(r[s],e,n||typeof t.type!="function");n||Be(t.__e),t.__c=t.__=t.__e=void 0}function Rn(t,e,n){return this.constructor(t,n)}function re(t,e,n){
var r,s,o,i;e==document&&(e=document.documentElement),x.__&&x.__(t,e),s=(r=typeof n=="function")?null:n&&n.__k||e.__k,o=[],i=[],Ge(e,t=(!r&&n||e).__k=Sn($,null,
[t]),s||de,de,e.namespaceURI,!r&&n?[n]:s?null:e.firstChild?ge.call(e.childNodes):null,o,!r&&n?n:s?s.__e:e.firstChild,r,i),gt(o,t,i),t.props.children=null}ge=he.slice,x={__e:function(t,e,n,r){for(var s,o,i;e=e.__;)if((s=e.__c)&&!s.__)try{if((o=s.constructor)&&o.getDerivedStateFromError!=null&&(s.setState(o.getDerivedStateFromError(
t)),i=s.__d),s.componentDidCatch!=null&&(s.componentDidCatch(t,r||{}),i=s.__d),i)return s.__E=s}catch(u){t=u}throw t}},ct=0,vn=function(t){return t!=null&&t.constructor===
void 0},fe.prototype.setState=function(t,e){var n;n=this.__s!=null&&this.__s!=this.state?this.__s:this.__s=W({},this.state),typeof t=="function"&&(t=t(W({},n),this.
props)),t&&W(n,t),t!=null&&this.__v&&(e&&this._sb.push(e),it(this))},fe.prototype.forceUpdate=function(t){this.__v&&(this.__e=!0,t&&this.__h.push(t),it(this))},
fe.prototype.render=$,z=[],ut=typeof Promise=="function"?Promise.prototype.then.bind(Promise.resolve()):setTimeout,pt=function(t,e){return t.__v.__b-e.__v.__b},
_e.__r=0,De=Math.random().toString(8),pe="__d"+De,ne="__a"+De,mt=/(PointerCapture)$|Capture$/i,Ue=0,Ve=lt(!1),We=lt(!0),wn=0;var J,E,je,vt,ve=0,Rt=[],R=x,wt=R.__b,xt=R.__r,St=R.diffed,kt=R.__c,Mt=R.unmount,Et=R.__;function oe(t,e){R.__h&&R.__h(E,t,ve||e),ve=0;var n=E.__H||(E.__H={__:[],
__h:[]});return t>=n.__.length&&n.__.push({}),n.__[t]}function S(t){return ve=1,An(Ct,t)}function An(t,e,n){var r=oe(J++,2);if(r.t=t,!r.__c&&(r.__=[n?n(e):Ct(void 0,
e),function(u){var c=r.__N?r.__N[0]:r.__[0],l=r.t(c,u);c!==l&&(r.__N=[l,r.__[1]],r.__c.setState({}))}],r.__c=E,!E.__f)){var s=function(u,c,l){if(!r.__c.__H)return!0;
var m=!1,d=r.__c.props!==u;if(r.__c.__H.__.some(function(f){if(f.__N){m=!0;var _=f.__[0];f.__=f.__N,f.__N=void 0,_!==f.__[0]&&(d=!0)}}),o){var p=o.call(this,u,c,
l);return m?p||d:p}return!m||d};E.__f=!0;var o=E.shouldComponentUpdate,i=E.componentWillUpdate;E.componentWillUpdate=function(u,c,l){if(this.__e){var m=o;o=void 0,
s(u,c,l),o=m}i&&i.call(this,u,c,l)},E.shouldComponentUpdate=s}return r.__N||r.__}function O(t,e){var n=oe(J++,3);!R.__s&&Ke(n.__H,e)&&(n.__=t,n.u=e,E.__H.__h.push(
n))}function se(t,e){var n=oe(J++,4);!R.__s&&Ke(n.__H,e)&&(n.__=t,n.u=e,E.__h.push(n))}function U(t){return ve=5,A(function(){return{current:t}},[])}function A(t,e){var n=oe(J++,7);return Ke(n.__H,e)&&(n.__=t(),n.__H=e,n.__h=t),n.__}function At(t){var e=oe(J++,10),n=S();return e.__=t,E.componentDidCatch||(E.componentDidCatch=function(r,s){e.__&&e.__(r,s),n[1](r)}),[n[0],function(){n[1](void 0)}]}function Cn(){for(var t;t=Rt.shift();){var e=t.__H;if(t.__P&&e)try{e.__h.some(be),e.__h.some(qe),e.__h=[]}catch(n){e.__h=[],R.__e(n,t.__v)}}}R.__b=function(t){E=
null,wt&&wt(t)},R.__=function(t,e){t&&e.__k&&e.__k.__m&&(t.__m=e.__k.__m),Et&&Et(t,e)},R.__r=function(t){xt&&xt(t),J=0;var e=(E=t.__c).__H;e&&(je===E?(e.__h=[],
E.__h=[],e.__.some(function(n){n.__N&&(n.__=n.__N),n.u=n.__N=void 0})):(e.__h.some(be),e.__h.some(qe),e.__h=[],J=0)),je=E},R.diffed=function(t){St&&St(t);var e=t.
__c;e&&e.__H&&(e.__H.__h.length&&(Rt.push(e)!==1&&vt===R.requestAnimationFrame||((vt=R.requestAnimationFrame)||Tn)(Cn)),e.__H.__.some(function(n){n.u&&(n.__H=n.
u,n.u=void 0)})),je=E=null},R.__c=function(t,e){e.some(function(n){try{n.__h.some(be),n.__h=n.__h.filter(function(r){return!r.__||qe(r)})}catch(r){e.some(function(s){
s.__h&&(s.__h=[])}),e=[],R.__e(r,n.__v)}}),kt&&kt(t,e)},R.unmount=function(t){Mt&&Mt(t);var e,n=t.__c;n&&n.__H&&(n.__H.__.some(function(r){try{be(r)}catch(s){e=
s}}),n.__H=void 0,e&&R.__e(e,n.__v))};var $t=typeof requestAnimationFrame=="function";function Tn(t){var e,n=function(){clearTimeout(r),$t&&cancelAnimationFrame(
e),setTimeout(t)},r=setTimeout(n,35);$t&&(e=requestAnimationFrame(n))}function be(t){var e=E,n=t.__c;typeof n=="function"&&(t.__c=void 0,n()),E=e}function qe(t){
var e=E;t.__c=t.__(),E=e}function Ke(t,e){return!t||t.length!==e.length||e.some(function(n,r){return n!==t[r]})}function Ct(t,e){return typeof e=="function"?e(t):
e}function j(t){if(typeof t=="object")return Array.isArray(t)?t:"set"in t?t.set:"map"in t?t.map:void 0}function B(t){return typeof t=="object"&&"map"in t&&!Array.
isArray(t)}function Z(t){return typeof t=="object"&&"set"in t}function we(t,e){return B(t)?t.map[e]?.[1]:j(t)?.[e]}function Y(t){return Array.isArray(t)?t.map(Y):
B(t)?{map:t.map.map(([e,n])=>[e,Y(n)])}:Z(t)?{set:t.set.map(Y)}:t}function Tt(t){return typeof t=="string"&&/^\w*[A-Za-z]\w*$/.test(t)}function ie(t){return Tt(
t)?`.${t}`:`[${P(t,60)}]`}function xe(t,e){return B(t)?ie(t.map[e]?.[0]??e):Z(t)?"{\u2026}":`[${e+1}]`}function L(t,e){return t.length<=e?t:`${t.slice(0,Math.max(
0,e-1)).replace(/[\ud800-\udbff]$/,"")}\u2026`}function M(t){let e=n=>`\\u${n.charCodeAt(0).toString(16).padStart(4,"0")}`;return t.replace(/(?![\n\t])[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufffe\uffff]/gu,
e)}function P(t,e=1/0){let n="",r=(i,u,c,l,m)=>{n+=i;for(let[d,p]of u.entries()){if(n.length>e)return;d>0&&(n+=c),m(p)}n+=l},s=i=>{typeof i=="boolean"?n+=i?"TRU\
E":"FALSE":typeof i=="number"?n+=String(i):typeof i=="string"?n+=M(JSON.stringify(L(i,e))):Array.isArray(i)?r("<<",i,", ",">>",s):"set"in i?r("{",i.set,", ","}",
s):"map"in i?o(i.map):n+=M(L("model"in i?i.model:i.text,e))},o=i=>{i.length===0?n+="<<>>":i.slice(0,e).every(([u])=>Tt(u))?r("[",i,", ","]",([u,c])=>{n+=`${u} |\
-> `,s(c)}):r("(",i," @@ ",")",([u,c])=>{s(u),n+=" :> ",s(c)})};return s(t),L(n,e)}var ke=class{constructor(e,n){this.steps=n;this.state=e.map(({initial:r})=>r===void 0?void 0:Y(r))}steps;state;log=[];starts=[];seek(e){for(this.starts.length>e+
1&&(this.undo(this.starts[e+1]??0),this.starts.length=e+1);this.starts.length<=e;){let n=this.steps[this.starts.length]?.changes??[];this.starts.push(this.log.length);
for(let r of n)this.apply(r)}}edits(e){return this.seek(e-1),this.starts.push(this.log.length),this.applyAll(this.steps[e]?.changes??[])}preview(e,n,r){this.seek(
e);let s=this.log.length,o=r(this.applyAll(n));return this.undo(s),o}marks(){let e=()=>({children:new Map,removed:[]}),n=e(),r=this.starts.at(-1)??0;for(let[s,o]of(this.
steps[this.starts.length-1]?.changes??[]).entries()){let i=n;for(let f of[o[0],...o[1]]){let _=i.children.get(f)??e();i.children.set(f,_),i=_}let u=this.log[r+s]?.
removed??[];if(o.length===3){i.action||Object.assign(i,{action:"replace",before:u[0]});continue}let[,,c,l,m]=o,d=[...i.children].filter(([f])=>f<c||f>=c+l),p=m.
length-l;i.children=new Map(d.map(([f,_])=>[f<c?f:f+p,_]));for(let f of m.keys())i.children.set(c+f,{...e(),action:"insert"});for(let f of u)f!==void 0&&i.removed.
push(f)}return n}applyAll(e){return e.flatMap(n=>{let r=n[0],s=this.state[r],o="";for(let c of n[1])o+=xe(s,c),s=we(s,c);let i=this.apply(n);if(n.length===3)return[
{variable:r,path:o,action:"replace",before:s,after:n[2]}];let u=(c,l)=>B(s)?[o+ie(c[0]),c[1]]:[Z(s)?o:`${o}[${n[2]+l+1}]`,c];return[...i.map(u).map(([c,l])=>({variable:r,
path:c,action:"remove",before:l})),...n[4].map(u).map(([c,l])=>({variable:r,path:c,action:"insert",after:l}))]})}apply(e){let n=this.state,r=e[0];for(let o of e[1]){
let i=n[r];[n,r]=B(i)?[i.map[o]??[],1]:[j(i)??[],o]}let s=e.length===3?Xe(n,r,1,[Y(e[2])]):Xe(j(n[r])??[],e[2],e[3],e[4].map(Y));return this.log.push(s),s.removed}undo(e){
for(let{array:n,at:r,inserted:s,removed:o}of this.log.splice(e).reverse())Xe(n,r,s,o)}},Se=1e4;function Xe(t,e,n,r){let s=t.splice(e,n,...r.slice(0,Se));for(let o=Se;o<
r.length;o+=Se)t.splice(e+o,0,...r.slice(o,o+Se));return{array:t,at:e,inserted:r.length,removed:s}}var Me=class{constructor(e){this.document=e;this.files=(e.sources??[]).map(({text:n})=>n.split(/\r?\n/))}document;files;comments=new Map;span(e){return e===void 0?
void 0:this.document.spans?.[e]}name(e){return this.document.sources?.[e]?.name??""}lines(e){return this.files[e]??[]}body(e){return this.span(e.label===void 0?
void 0:this.document.labels?.[e.label]?.span)}caption(e){let n=this.body(e),r=e.branches?.find(({text:s,span:o})=>s.startsWith("either")&&ae(n,this.span(o)))?.span;
if(r!==void 0)return this.comments.has(r)||this.comments.set(r,this.openingComment(r)),this.comments.get(r)}openingComment(e){let[n,r]=this.span(e)??[0,0],s=this.
lines(n),o=c=>/^\s*\\\*+\s*(.*)$/.exec(s[c-1]??"")?.[1],i=/^\s*(\}\s*)?(either|or)?\s*\{?\s*$/.test(s[r-1]??"")?r+1:r;for(;o(i-1)!==void 0;)i-=1;let u=[];for(let c=i;o(
c)!==void 0;c+=1)u.push(o(c));return u.join(" ").split(/\.(?:\s|$)/)[0]||void 0}};function ae(t,e){return!!t&&!!e&&t[0]===e[0]&&t[1]<=e[1]&&e[3]<=t[3]}var ee=class{constructor(e){this.document=e;if(e.format!=="mpcal-run"||e.version!==1)throw new Error(`expected version 1 of the format mpcal-run, found version ${e.
version} of ${e.format}`);this.steps=e.steps??[],this.lanes=e.lanes??[],this.variables=e.variables??[],this.messages=e.messages??[],this.faults=e.faults??[],this.
outcome=e.outcome,this.sources=new Me(e),this.finalStep=Math.min(this.outcome.step??1/0,this.steps.length-1);for(let n of this.messages)Lt(this.messagesByStep,[
n.sent,n.received,n.lost],n),n.channel&&this.channels.add(n.channel.split(/[[.]/,1)[0]??"");for(let n of this.faults)Lt(this.faultsByStep,[n.start,n.end],n)}document;steps;lanes;variables;messages;faults;outcome;sources;finalStep;channels=new Set;messagesByStep=new Map;faultsByStep=new Map;get hasFailed(){
return!["ok","incomplete"].includes(this.outcome.kind)}cursor(){return new ke(this.variables,this.steps)}step(e){return this.steps[e]??{}}laneName(e){return e===
void 0?void 0:this.lanes[e]?.name}stepName(e){return(e.label===void 0?void 0:this.document.labels?.[e.label]?.name)??e.text?.split(`
`,1)[0]??(e.kind==="initial"?"Initial state":"Step")}messagesAt(e){return this.messagesByStep.get(e)??[]}faultsAt(e){return this.faultsByStep.get(e)??[]}repeats(e){
let{cycle:n}=this.outcome;return n!==void 0&&e>=Math.min(n+1,this.steps.length-1)}cycleText(){let{cycle:e}=this.outcome,n=this.steps.length;return e===void 0?void 0:
e+1>=n?`The run stays in the state of step ${n} forever.`:`${e+2===n?`Step ${n} repeats`:`Steps ${e+2} to ${n} repeat`} forever: step ${n} returns to the state \
of step ${e+1}.`}};function Lt(t,e,n){for(let r of e){if(r===void 0)continue;let s=t.get(r);s?s.at(-1)!==n&&s.push(n):t.set(r,[n])}}var Ee="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace";function $e({columns:t,run:e},n){let r=e.messages.length>0?210:130;return Math.floor(Math.max(84,Math.min(r,n/Math.max(1,t.length))))}var te=class{constructor(e,n,r,s){
this.view=e;this.first=n;this.end=r;this.laneWidth=s;this.width=e.columns.length*s,this.height=(r-n)*46}view;first;end;laneWidth;width;height;get steps(){return this.
view.rows.slice(this.first,this.end)}x(e){let n=this.view.column(e);return n===void 0?void 0:(n+.5)*this.laneWidth}y(e){return(this.view.row(e)-this.first+.5)*46}overlaps(e,n){
return this.view.row(n)>=this.first-1&&this.view.row(e)<=this.end}clamp(e){return Math.max(-46,Math.min(this.height+46,e))}};var Ln=0;function a(t,e,n,r,s,o){e||(e={});var i,u,c=e;if("ref"in c)for(u in c={},e)u=="ref"?i=e[u]:c[u]=e[u];var l={type:t,props:c,key:n,ref:i,__k:null,__:null,__b:0,__e:null,
__c:null,constructor:void 0,__v:--Ln,__i:-1,__u:0,__source:s,__self:o};if(typeof t=="function"&&(i=t.defaultProps))for(u in i)c[u]===void 0&&(c[u]=i[u]);return x.
vnode&&x.vnode(l),l}var Pn=200;function Pt({frame:t,palette:e}){let{faults:n,steps:r}=t.view.run,s=n.filter(({start:o,end:i=r.length})=>t.overlaps(o,i));return a($,{children:s.slice(
-Pn).map(o=>a(Fn,{fault:o,frame:t,palette:e}))})}function Fn({fault:t,frame:e,palette:n}){let{kind:r,text:s,start:o,end:i=e.view.run.steps.length}=t,c=(t.lanes?.
length?t.lanes:e.view.columns).flatMap(h=>e.x(h)??[]),l=e.clamp(e.y(o)-46*.3),m=e.clamp(e.y(i)+46*.3)-l,d=r==="crash"?n.danger:n.warning,p=r==="partition"?e.laneWidth/
2:14,f=r==="partition"?c.flatMap(h=>[h-p,h+p]):[],_=f.filter(h=>h>0&&h<e.width&&f.indexOf(h)===f.lastIndexOf(h));return a("g",{class:`fault ${["crash","partitio\
n"].includes(r)?r:"other"}`,fill:d,children:[a("title",{children:M(s)}),c.map(h=>a("rect",{x:h-p,y:l,width:2*p,height:m,rx:r==="partition"?0:5,"fill-opacity":.16})),
_.map(h=>a("path",{d:`M${h} ${l}v${m}`,stroke:d,"stroke-width":2,"stroke-dasharray":"7 4"})),r==="crash"&&e.overlaps(o,o)&&c.map(h=>a(Je,{x:h,y:e.y(o),colour:d}))]})}
function Je({x:t,y:e,colour:n}){return a("path",{d:`M${t+4} ${e-12}l-12 14h7l-3 10l12 -14h-7z`,fill:n})}var Nn=60,Hn=32,Ye=8,In=24;function Ft(t){let{view:e}=t,n=[],r=new Set(t.steps.flatMap(o=>e.run.messagesAt(o).slice(0,Hn))),s=r.size+Nn;for(let o of e.run.messages){
let{sent:i,received:u=o.lost}=o;if(r.size>=s)break;i===void 0||u===void 0||!t.overlaps(i,u)||e.showsStep(i)&&e.showsStep(u)&&r.add(o)}for(let o of r){let i=On(t,
o);i&&n.push(i)}return Vn(t,n),n}function On(t,e){let{sent:n,received:r,lost:s}=e,o=r!==void 0?"received":s!==void 0?"lost":"pending",i=r??s,[u,c]=[n===void 0?void 0:
t.x(e.from),t.x(e.to)],l=t.laneWidth*.42,m=_=>_>t.width/2?-1:1;if(u===void 0||n===void 0){if(c===void 0||i===void 0)return;let _={x:c,y:t.y(i)},h={x:c+m(c)*l,y:_.
y-46/2};return{message:e,fate:o,from:h,to:Re(h,_,Ye)}}let d={x:u,y:t.y(n)};if(c===void 0||i===void 0||i===n){let _=c!==void 0&&c!==u;if(_&&o==="received")return{
message:e,fate:o,from:d,to:Re(d,{x:c,y:d.y},2)};let h=_?c-Math.sign(c-u)*16:u+m(u)*l;return{message:e,fate:o,from:d,to:{x:h,y:d.y+46*.42}}}let p={x:c,y:t.y(i)};
if(c!==u)return{message:e,fate:o,...Dn(t,d,Re(d,p,o==="lost"?18:Ye))};[d.y,p.y]=[t.clamp(d.y),t.clamp(p.y)];let f={x:c-m(c)*l*1.5,y:(d.y+p.y)/2};return{message:e,
fate:o,from:d,bend:f,to:Re(f,p,Ye)}}function Re(t,e,n){let r=n/Math.hypot(e.x-t.x,e.y-t.y);return{x:e.x-(e.x-t.x)*r,y:e.y-(e.y-t.y)*r}}function Dn(t,e,n){let r=s=>({
x:e.x+(n.x-e.x)*(s-e.y)/(n.y-e.y),y:s});return e.y===n.y?{from:e,to:n}:{from:r(t.clamp(e.y)),to:r(t.clamp(n.y))}}function Vn(t,e){let n=new Map;for(let r of e){
let{message:s,from:o,to:i}=r,u=t.x(s.from)===void 0||s.received!==void 0&&t.x(s.to)!==void 0,c=u?s.received??s.lost:s.sent,l=t.x(u?s.to:s.from);if(c===void 0||l===
void 0||!t.view.showsStep(c)||!t.overlaps(c,c))continue;let m=r.bend?l>t.width/2?-1:1:Math.sign((u?o.x:i.x)-l)||1,d=`${c} ${m} ${String(u)}`,p={x:l+m*In,y:t.y(c)+
4},f=n.get(d)??{arrow:r,at:p,side:m,labels:new Set};n.set(d,f),f.labels.add(s.label)}for(let[r,{arrow:s,at:o,side:i,labels:u}]of n){let c=u.size>1?` +${u.size-1}`:
"",l=Math.floor((i>0?t.width-o.x:o.x)/6.7)-c.length,m=L(M(s.message.label),Math.min(l,60))+c,p=r.endsWith("false")&&n.has(r.replace("false","true"))?o.y+14:r.endsWith(
"false")?o.y-6:o.y;s.label={x:o.x,y:p,text:m,anchor:i>0?"start":"end"}}}function Nt({frame:t,palette:e,selected:n}){let r=Ft(t),s=({message:i})=>n!==void 0&&[i.sent,i.received,i.lost].includes(n),o=({fate:i,message:u})=>i==="lost"?e.
danger:e.series(u.from);return a($,{children:[r.map(i=>a(Ze,{arrow:i,colour:o(i),width:s(i)?2.6:1.3})),r.map(({label:i,fate:u})=>i&&a("text",{x:i.x,y:i.y,"text-\
anchor":i.anchor,fill:{received:e.text,lost:e.danger,pending:e.muted}[u],stroke:e.background,"stroke-width":3,"stroke-linejoin":"round","paint-order":"stroke",children:i.
text}))]})}var Wn={received:"M0 0L-9 -4L-9 4Z",lost:"M-5 -5L5 5M-5 5L5 -5",pending:"M0 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0 -7 0"};function Ze({arrow:t,colour:e,width:n}){
let{from:r,to:s,bend:o,fate:i,message:u}=t,c=o??r,l=Math.round(Math.atan2(s.y-c.y,s.x-c.x)*180/Math.PI),[m,d,p]=[r,c,s].map(({x:f,y:_})=>`${f.toFixed(1)} ${_.toFixed(
1)}`);return a("g",{class:`message ${i}`,stroke:e,"stroke-width":n,fill:"none",children:[a("title",{children:M(u.label)}),a("path",{d:`M${m}${o?`Q${d} `:"L"}${p}`,
"stroke-dasharray":i==="received"?void 0:"4 4"}),a("path",{d:Wn[i],transform:`translate(${p}) rotate(${i==="lost"?0:l})`,fill:i==="received"?e:void 0,"stroke-wi\
dth":i==="lost"?2.2:void 0})]})}function Ce({frame:t,palette:e,selected:n}){let{run:r,columns:s}=t.view,o=i=>{let{lane:u,kind:c}=r.step(i),[l,m]=[t.x(u),t.y(i)],d=r.faultsAt(i).some(h=>h.kind===
"crash"&&h.start===i);if(l===void 0||d)return null;let p=c==="failed"||c==="rejected",f=p?e.danger:c==="unchecked"?e.muted:e.series(u);return a("g",{stroke:f,"s\
troke-width":1.5,children:[a("circle",{cx:l,cy:m,r:p?9:i===n?7:5,fill:c!==void 0&&!p?e.background:f}),p&&a("path",{d:`M${l-4} ${m-4}l8 8m0 -8l-8 8`,stroke:e.background,
"stroke-width":2})]})};return a("g",{"font-family":Ee,"font-size":11,children:[s.map(i=>a("path",{d:`M${t.x(i)??0} 0v${t.height}`,stroke:e.series(i),"stroke-opa\
city":.35,"stroke-width":2})),a(Pt,{frame:t,palette:e}),a(Nt,{frame:t,palette:e,selected:n}),t.steps.map(o)]})}function Ht({run:t,palette:e}){let n=A(()=>{let{messages:s,faults:o}=t,i=(l,m)=>a(Ze,{arrow:{fate:l,message:{label:""},from:{x:0,y:12},to:{x:24,y:12}},colour:m,
width:1.3}),u=a("rect",{x:8,y:3,width:18,height:18,fill:e.warning,"fill-opacity":.3});return[[s.some(({received:l})=>l!==void 0),i("received",e.text),"message, \
from send to receive"],[s.some(({received:l,lost:m})=>(l??m)===void 0),i("pending",e.text),"not received"],[s.some(({lost:l})=>l!==void 0),i("lost",e.danger),"l\
ost"],[o.some(({kind:l})=>l==="crash"),a(Je,{x:20,y:12,colour:e.danger}),"crash"],[o.some(({kind:l})=>l!=="crash"),u,"partition or other fault"]].filter(([l])=>l)},
[t,e]),r=t.cycleText();return a("p",{class:"legend",children:[r&&a("span",{class:"cycle",children:["\u21BB ",r]}),n.map(([,s,o])=>a("span",{children:[a("svg",{width:34,
height:24,"aria-hidden":"true",children:s}),o]})),a("span",{children:"Time runs downwards. Select a step to see its source and state."})]})}var Un=8e6,It=6,Qe=34;function Ot(t,e,n){let[r,s]=S(0),[[o,i],u]=S([0,0]),c=e*46,l=Math.min(c,Un),m=c>l?(c-i)/(l-i):1;se(()=>{let h=t.current;if(!h)return;let g=()=>u(
[h.clientWidth,Math.max(46,h.clientHeight-Qe)]),y=()=>s(h.scrollTop),v=new ResizeObserver(g);return v.observe(h),h.addEventListener("scroll",y),g(),()=>{v.disconnect(),
h.removeEventListener("scroll",y)}},[t]),se(()=>{let h=t.current;if(!h||i===0)return;let[g,y]=[h.scrollTop*m,n*46],v=Math.min(y,Math.max(g,y+46-i)),w=Math.abs(v-
g)>92?y-i/2:v;v!==g&&(h.scrollTop=w/m),s(h.scrollTop)},[t,n,e,m,i]);let d=Math.max(0,Math.min(r,l-i)),p=d*m,f=Math.max(0,Math.floor(p/46)-It),_=Math.min(e,Math.
ceil((p+i)/46)+It);return{first:f,end:_,top:d-p+f*46,height:l,viewportWidth:o}}function Te({summary:t,colour:e}){let{process:n,name:r,caption:s,tags:o,effects:i}=t;return a("span",{class:"step-text",children:[a("span",{class:"headline",children:[
o.map(u=>a($,{children:[a("span",{class:"tag","data-tag":u,children:u})," "]})),a("b",{style:{color:e},children:n??r})," ",n!==void 0&&r," ",s&&a("span",{class:"\
caption",children:s})]})," ",a("code",{class:"effects",title:i.join(`
`),children:i.join(", ")})]})}function Dt({view:t,summaries:e,step:n,matches:r,palette:s,select:o}){let{run:i,rows:u,columns:c}=t,l=U(null),{first:m,end:d,top:p,height:f,viewportWidth:_}=Ot(
l,u.length,Math.floor(t.row(n))),h=A(()=>new Set(r),[r]),g=new te(t,m,d,$e(t,_*.46)),y=Math.max(_-g.width,Math.min(380,_*.6)),v=`${y+g.width}px`,w=i.lanes.length===
0,k=b=>{let{lane:T,label:H,kind:D,time:V}=i.step(b),N=s.series(w?H:T),G=["row",h.has(b)&&"match",i.repeats(b)&&"repeats",D==="unchecked"&&"unchecked"];return a(
"div",{id:`step-${b+1}`,role:"option","aria-selected":b===n,"aria-posinset":t.row(b)+1,"aria-setsize":u.length,class:G.filter(Boolean).join(" "),style:{height:`${46}\
px`},onClick:()=>o(b),children:a("div",{class:"description",style:{width:`${y}px`},children:[a("span",{class:"number",style:{minWidth:`${String(i.steps.length).
length+1}ch`},children:b+1})," ",w&&a("span",{class:"milestone",style:{color:N}}),a(Te,{summary:e.of(b),colour:N}),V!==void 0&&a("span",{class:"time",children:[
V.toFixed(3)," s"]})]})},b)};return a("section",{class:"diagram","aria-label":w?"Timeline":"Sequence diagram",children:[a("div",{class:"scroller",ref:l,children:[
a("div",{class:"heading",style:{width:v,height:`${Qe}px`},children:[a("div",{class:"description",style:{width:`${y}px`},children:[w?"Actions":"Steps"," and what\
 they change"]}),c.map(b=>a("div",{class:"lane",title:i.laneName(b),style:{width:`${g.laneWidth}px`,color:s.series(b)},children:[i.lanes[b]?.group&&a("small",{children:i.
lanes[b].group}),i.laneName(b)]}))]}),a("div",{class:"content",style:{width:v,height:`${f}px`},children:a("div",{class:"window",style:{top:`${p}px`},children:[a(
"div",{id:"steps",role:"listbox","aria-label":"Steps",tabIndex:0,"aria-activedescendant":g.steps.includes(n)?`step-${n+1}`:void 0,children:g.steps.map(k)}),a("s\
vg",{class:"lanes","aria-hidden":"true",width:g.width,height:g.height,style:{left:`${y}px`},children:a(Ce,{frame:g,palette:s,selected:n})})]})})]}),a(Ht,{run:i,
palette:s})]})}var Vt=typeof acquireVsCodeApi=="function"?acquireVsCodeApi():void 0;function Wt(t,e,n){if(Vt){Vt.postMessage({type:"save",name:t,text:n});return}let r=document.
createElement("a");r.href=URL.createObjectURL(new Blob([n],{type:e})),r.download=t,r.click(),setTimeout(()=>URL.revokeObjectURL(r.href),6e4)}var Ut=12,Bt=48;function Bn(t,{variable:e,path:n,action:r,before:s,after:o},i=Bt){let u=(t.variables[e]?.name??"")+n,[c,l]=[s,o].map(m=>m===void 0?void 0:P(m,i));
return r==="insert"?`${u} + ${l??""}`:r==="remove"?`${u} \u2212 ${c??""}`:c===void 0?`${u} = ${l??""}`:`${u}: ${c} \u2192 ${l??""}`}function et(t,e){let n=({variable:r,
path:s,action:o,after:i})=>{let u=t.variables[r]?.name??"";return t.channels.has(u)?5:u==="pc"?4:o!=="replace"||typeof i=="object"?3:typeof i=="string"?0:s.includes(
".")?2:1};return e.toSorted((r,s)=>n(r)-n(s))}function tt(t,e,n){let r=et(t,n).slice(0,Ut),s=r.map(c=>Bn(t,c));n.length>r.length&&s.push("\u2026");let o=e.label===
void 0?e.text?.split(`
`).slice(1).join(" "):e.text;if(o&&s.unshift(M(L(o,300))),s.length===0)for(let[c,l,m]of e.accesses?.slice(0,Ut)??[])s.push(`${c} ${l}: ${P(m,Bt)}`);let i=e.kind&&
["failed","rejected","unchecked"].includes(e.kind)?[e.kind]:[],u=M(L(t.stepName(e),300));return{process:t.laneName(e.lane),name:u,caption:t.sources.caption(e),tags:i,
effects:s}}var Le=class{constructor(e){this.view=e;this.cursor=e.run.cursor()}view;cache=new Map;cursor;of(e){let n=this.cache.get(e);if(n)return n;let{run:r}=this.
view,s=this.cursor.edits(e).filter(({variable:i})=>this.view.showsVariable(i)),o=tt(r,r.step(e),s);for(let{kind:i,start:u}of r.faultsAt(e)){let c=i==="other"?"f\
ault":i;u===e&&!o.tags.includes(c)&&o.tags.push(c)}return e===r.finalStep&&["invariant","property","deadlock"].includes(r.outcome.kind)&&o.tags.push(r.outcome.kind===
"deadlock"?"deadlock":"violation"),this.cache.set(e,o),o}};function le({process:t,name:e,caption:n,tags:r}){return[t,e+(n?`: ${n}`:""),...r.map(s=>`(${s})`)].filter(
Boolean).join(" ")}function q(t){let e=/[^\p{L}\p{N} _.,()=+/-]|(?<=direction) /gu;return L(M(t),100).replace(e,n=>`#${n.codePointAt(0)??0};`)||"#32;"}function Gt(t,e,[n,r]){let s=t.
rows.slice(n,r),[o,...i]=(t.columns.length>0?Gn:zn)(t,e,s);return`${[o,...i.map(u=>`    ${u}`)].join(`
`)}
`}function Gn(t,e,n){let{run:r,columns:s}=t,o=l=>t.column(l)===void 0?void 0:`p${l??0}`,i=[...new Set([s[0],s.at(-1)])].map(o).join(","),u=["sequenceDiagram",...s.
map(l=>`participant p${l} as ${q(r.laneName(l)??"")}`)],c=!1;for(let l of n){r.repeats(l)&&!c&&u.push("loop forever"),c=r.repeats(l);let[m,d]=[[],[]];for(let{label:_,
from:h,to:g,sent:y,received:v,lost:w}of r.messagesAt(l)){let[k,b]=[o(h),o(g)];if(!k||!b||(v===l&&m.push(`${k}->>${b}: ${q(_)}`),v!==void 0||y!==l))continue;let[
T,H]=w===void 0?["--)","not received"]:["--x","lost"];d.push(`${k}${T}${b}: ${q(_)} (${H})`)}let p={...e.of(l),process:void 0},f=`Note over ${o(r.step(l).lane)??
i}: ${l+1}. ${q(le(p))}`;u.push(...m,f,...d);for(let{text:_,start:h}of r.faultsAt(l))_!==p.name&&u.push(`Note over ${i}: ${h===l?"":"end of "}${q(_)}`)}return c&&
u.push("end"),n.includes(r.finalStep)&&u.push(`Note over ${i}: ${q(r.outcome.summary)}`),u}function zn({run:t},e,n){let r=["flowchart TD"];for(let[i,u]of n.entries()){
let c=e.of(u),l=[`${u+1}. ${le(c)}`,...c.effects.slice(0,3)].map(q).join("<br>");r.push(`s${u}["Step ${l}"]`),i>0&&r.push(`s${n[i-1]??0} --> s${u}`)}let[s,o]=[n.
find(i=>t.repeats(i)),n.at(-1)??0];return s!==void 0&&r.push(`s${o} -. forever .-> s${s}`),n.includes(t.finalStep)&&r.push(`s${t.finalStep} --- outcome(["${q(t.
outcome.summary)}"])`),r}var Q=16,Pe=72;function zt(t,e,[n,r],s){let{run:o,columns:i}=t,u=new te(t,n,r,$e(t,480)),c=Q+(String(o.steps.length).length+2)*6.7+12,l=i.length>0?480:760,m=Math.
round(c+l),d=o.cycleText(),[p,f]=[m+u.width+Q,Pe+u.height+Q+(d?20:0)],_=(w,k)=>L(M(w),Math.floor(k/6.7)),h=M(`${o.document.title}: ${o.outcome.summary}`),g=w=>{
let k=e.of(w),{lane:b,label:T}=o.step(w),H=u.y(w),D=s.series(o.lanes.length>0?b:T),V=o.repeats(w)?s.cycle:k.tags.length>0&&!k.tags.includes("unchecked")&&s.danger;
return a("g",{children:[V&&a("rect",{y:H-46/2,width:p,height:46,fill:V,"fill-opacity":.08}),a("text",{x:c-20,y:H+4,"text-anchor":"end",fill:s.muted,children:w+1}),
a("circle",{cx:c-10,cy:H,r:3,fill:D}),a("text",{x:c,y:H-4,fill:D,"font-weight":"bold",children:_(le(k),l)}),a("text",{x:c,y:H+12,fill:s.text,children:_(k.effects.
join(", "),l)})]})},y=document.createElement("div");re(a("svg",{width:p,height:f,viewBox:`0 0 ${p} ${f}`,role:"img","font-family":Ee,"font-size":11,children:[a(
"title",{children:h}),a("rect",{width:p,height:f,rx:8,fill:s.background}),a("text",{x:Q,y:30,"font-size":15,"font-weight":"bold",fill:o.hasFailed?s.danger:s.text,
children:_(h,(p-2*Q)*11/15)}),i.map(w=>a("text",{x:m+(u.x(w)??0),y:Pe-10,"text-anchor":"middle","font-weight":"bold",fill:s.series(w),children:_(o.laneName(w)??
"",u.laneWidth)})),a("g",{transform:`translate(0 ${Pe})`,children:u.steps.map(g)}),a("svg",{x:m,y:Pe,width:u.width,height:u.height,children:a(Ce,{frame:u,palette:s})}),
d&&a("text",{x:Q,y:f-Q,fill:s.cycle,"font-weight":"bold",children:d})]}),y);let v=new XMLSerializer().serializeToString(y.firstChild??y);return re(null,y),`${v}\

`}var jn=1e3,qn=400,Kn=5e4;function jt({view:t,summaries:e,step:n,palette:r}){let[s,o]=S(""),{rows:i,run:u}=t,c=p=>{let f=Math.max(0,Math.min(Math.floor(t.row(n)-
p/2+.5),i.length-p));return[f,Math.min(i.length,f+p)]},l=([p,f],_,h,g)=>{let y=u.document.title.replace(/^.*[/\\]|\.tla$/g,"").replace(/[^\w-]+/g,"-").slice(0,60);
Wt(`${y||"run"}.${_}`,h,g),o(f-p<i.length?`Exported steps ${(i[p]??0)+1} to ${(i[f-1]??0)+1}.`:"")},m=()=>{let p=c(jn);l(p,"svg","image/svg+xml",zt(t,e,p,r))},d=p=>{
let f=Gt(t,e,c(p));f.length>Kn&&p>1?d(Math.floor(p*.7)):l(c(p),"mmd","text/plain",f)};return a($,{children:[a("output",{"aria-label":"Export",class:"muted",children:s}),
a("button",{onClick:m,children:"Export SVG"}),a("button",{onClick:()=>d(qn),children:"Export Mermaid"})]})}function F({count:t,item:e,batch:n=50,pinned:r=[]}){let[s,o]=S(n),i=Array.from({length:Math.min(t,s)},(l,m)=>m),u=[...r].filter(l=>l>=s&&l<t).sort((l,m)=>l-m).slice(
0,n),c=t-i.length-u.length;return a($,{children:[i.map(e),c>0&&a("li",{children:a("button",{class:"link",onClick:()=>o(s*3),children:[c.toLocaleString("en")," m\
ore\u2026"]})}),u.map(e)]})}function K({title:t,isCollapsed:e,children:n}){let[r,s]=S(),o=r??!e;return a("section",{"aria-label":t,children:[a("h3",{children:a("button",{class:"disclosure",
"aria-expanded":o,onClick:()=>s(!o),children:t})}),o&&n]})}var Xn="archetype assert await call either else elsif end goto if macro mapping or print procedure process return skip then when while with yield CASE CHOOSE DO\
MAIN ELSE ENABLED EXCEPT FALSE IF IN LET OTHER SUBSET THEN TRUE UNCHANGED UNION",Jn=new RegExp(String.raw`(\\\*.*|\(\*.*?(?:\*\)|$))|("(?:[^"\\]|\\.)*"?)|(?<![\\.])\b(${Xn.
replaceAll(" ","|")})\b`,"g"),Yn=2e3;function Fe(t){let e=M(L(t,Yn)),n=[],r=0;for(let{0:s,1:o,2:i,index:u}of e.matchAll(Jn))n.push(e.slice(r,u),a("span",{class:o?
"comment":i?"string":"keyword",children:s})),r=u+s.length;return[...n,e.slice(r)]}var qt=25,Zn=120;function Ne({sources:t,source:e,ranges:n,markers:r}){let[s,o]=S([]),i=t.lines(e),u=new Set;for(let[h,g]of[...n,...s])for(let y=Math.max(1,h);y<=
Math.min(g,i.length,h+Zn);y+=1)u.add(y);let c=[...u].sort((h,g)=>h-g),l=h=>i[h-1]??"",m=Math.min(...c.map(h=>/[^ ]/.exec(l(h))?.index??1/0)),d=(h,g)=>a("button",
{class:"link",onClick:()=>o([...s,h]),children:g}),[p=1,f=i.length]=[c[0],c.at(-1)],_=(h,g)=>{let y=r.filter(({span:b})=>b[0]===e&&b[1]<=h&&h<=b[3]),v=y.some(b=>b.
kind==="culprit")?"culprit":y.length>0?"taken":"",w=new Set(y.flatMap(({span:b,note:T})=>T&&b[1]===h?[T]:[])),k=h-(c[g-1]??h-1)-1;return a($,{children:[k>0&&a("\
div",{class:"fold",children:d([h-k,h],`\u22EF ${k} ${k===1?"line":"lines"}`)}),a("div",{class:`code ${v}`,"data-depth":Math.min(y.length,3),children:[a("span",{
class:"number",children:h}),a("code",{children:[Fe(l(h).slice(m)),[...w].map(b=>a("span",{class:"note",title:L(b,2e3),children:L(b,60)}))]})]})]})};return a("fi\
gure",{class:"excerpt",children:[a("figcaption",{children:[a("span",{children:[t.name(e),":",p]}),p>1&&d([p-qt,p],"more above"),f<i.length&&d([f,f+qt],"more bel\
ow")]}),c.map(_)]})}var Qn=24;function Xt({sources:t,step:e}){let n=t.body(e),r=[];for(let{span:c,text:l}of e.branches??[]){let m=t.span(c);m&&r.push({span:m,kind:"taken",note:l})}
let s=t.span(e.span);s&&r.push({span:s,kind:"culprit",note:e.kind==="failed"?"failed here":"blocked here"});let o=[];if(n){let c=r.filter(({span:d})=>ae(n,d)),l=c.
length>0&&n[3]-n[1]>=Qn,m=c.map(({span:d})=>Kt(t,d));o.push({span:n,ranges:[[n[1],l?n[1]+1:n[3]],...m]})}for(let{span:c}of r){if(o.some(d=>ae(d.span,c)))continue;
let l=Kt(t,c),m=o.find(({span:d})=>d!==n&&d[0]===c[0]&&l[0]<=d[3]+4&&l[1]>=d[1]-4);m?m.ranges.push(l):o.push({span:c,ranges:[l]})}let i=c=>{let{span:l,ranges:m}=o[c]??
{};return l&&m&&a("li",{children:a(Ne,{sources:t,source:l[0],ranges:m,markers:r})},m.join()+l.join())},u=o.flatMap(({span:c},l)=>ae(c,s)?[l]:[]);return a("ul",{
children:a(F,{count:o.length,item:i,batch:8,pinned:u})})}function Kt(t,[e,n,,r]){let s=t.lines(e);for(;/^\s*\\\*/.test(s[n-2]??"");)n-=1;return[n-1,r]}var Jt=44,nt=160;function I({name:t,value:e,marks:n,isOpen:r}){let[s,o]=S(),i=e===void 0?"unknown":P(e,nt),u=j(e)?.length,c=!!n&&n.children.size+n.removed.length>
0,l=c||(u===void 0?i.length>=nt:i.length>Jt),m=l&&(s??(c||!!r)),d=n?.action?"ins":"span",p=a($,{children:[t&&a("span",{class:"name",children:t})," ",n?.before!==
void 0&&a($,{children:[a("del",{children:P(n.before,Jt)})," \u2192"," "]}),m?a("span",{class:"muted",children:tr(e)}):a(d,{class:"value",children:i})]});return a(
"li",{class:n?n.action??"modified":void 0,children:[l?a("button",{class:"disclosure line","aria-expanded":m,onClick:()=>o(!m),children:p}):a("div",{class:"line",
children:p}),m&&e!==void 0&&(u===void 0?a("pre",{children:P(e)}):a(er,{value:e,marks:n}))]})}function er({value:t,marks:e}){let n=s=>{let o=Z(t)?"":xe(t,s).replace(
/^\./,"");return a(I,{name:o,value:we(t,s),marks:e?.children.get(s)},o||s)},r=s=>{let o=e?.removed[s]??"",[i,u]=B(t)?o:[void 0,o];return a("li",{class:"remove",
children:a("div",{class:"line",children:[i!==void 0&&a("span",{class:"name",children:ie(i).replace(/^\./,"")})," ",a("del",{children:P(u,nt)})]})})};return a("u\
l",{children:[a(F,{count:e?.removed.length??0,item:r}),a(F,{count:j(t)?.length??0,item:n,pinned:e?.children.keys()})]})}function tr(t){let e=j(t)?.length;if(e===
void 0)return"";let[n,r]=B(t)?typeof t.map[0]?.[0]=="string"?["record","field"]:["function","key"]:[Z(t)?"set":"sequence","element"];return e===0?`empty ${n}`:`${n}\
 with ${e.toLocaleString("en")} ${r}${e===1?"":"s"}`}function Yt({view:t,cursor:e}){let{run:n}=t,r=A(()=>{let c=new Map([void 0,...t.columns].map(l=>[l,[]]));for(let[l,{lane:m}]of n.variables.entries())t.showsVariable(
l)&&c.get(m)?.push(l);return[...c].filter(([,l])=>l.length>0)},[n,t]),s=e.marks().children,o=c=>a(I,{name:n.variables[c]?.name??"",value:e.state[c],marks:s.get(
c)},c),i=c=>{let[l,m=[]]=r[c]??[];if(n.lanes.length===0)return m.map(o);let d=l===void 0||m.length<=6||m.some(p=>s.has(p));return a(nr,{name:n.laneName(l)??"Glo\
bal variables",isOpen:d,children:m.map(o)},l??-1)},u=r.flatMap(([,c],l)=>c.some(m=>s.has(m))?[l]:[]);return a("ul",{class:"tree",children:a(F,{count:r.length,item:i,
pinned:u})})}function nr({name:t,isOpen:e,children:n}){let[r,s]=S(),o=r??e;return a("li",{children:[a("button",{class:"disclosure line group","aria-expanded":o,
onClick:()=>s(!o),children:t}),o&&a("ul",{children:n})]})}function Zt({run:t,step:e,select:n}){let r=(u,c)=>a("button",{class:"link",onClick:()=>n(c),children:[u," in step ",c+1]}),s=({sent:u,received:c,lost:l})=>u!==e?
u===void 0?"sender unknown":r("sent",u):c!==void 0?r("received",c):l===void 0?"not received":l===e?"lost":r("lost",l),o=t.messagesAt(e),i=u=>{let c=o[u];if(!c)return null;
let l=c.sent===e,m=t.laneName(l?c.to:c.from);return a("li",{children:[l?"Sends":c.received===e?"Receives":"Loses"," ",a("code",{children:M(c.label)}),m!==void 0&&
` ${l?"to":"from"} ${m}`," (",s(c),")",c.value!==void 0&&a("ul",{class:"tree",children:a(I,{name:c.channel??"",value:c.value})})]})};return a("ul",{class:"traff\
ic",children:a(F,{count:o.length,item:i})})}function He({run:t}){let{sources:e,outcome:n}=t,{details:r=[],explanation:s=[]}=n,o=t.cycleText(),i=e.span(s.findLast(({span:m})=>m!==void 0)?.span),u=n.span===
t.step(t.finalStep).span?i:e.span(n.span)??i;if(r.length+s.length===0&&!o&&!u)return null;let c=i?[{span:i,kind:"culprit"}]:[],l=u?.[1]??0;for(;u&&/^\s*\\\*|==\s*$/.
test(e.lines(u[0])[l-2]??"");)l-=1;return a("div",{class:t.hasFailed?"explanation failed":"explanation",children:a(K,{title:t.hasFailed?"What went wrong":"Detai\
ls",children:[a("p",{children:a("b",{children:n.summary})}),o&&a("p",{children:o}),u&&a(Ne,{sources:e,source:u[0],ranges:[[l,u[3]]],markers:c}),s.length>0&&a("o\
l",{class:"conjuncts","aria-label":"From the invariant to its false part",children:s.map(({text:m,bindings:d=[]})=>a("li",{children:[a("code",{children:Fe(m)}),
a("ul",{class:"tree",children:d.map(([p,f])=>a(I,{name:`${p} =`,value:f}))})]}))}),r.map(m=>a("pre",{children:M(m)}))]})})}var Qt=new Map([["failed","This step fails."],["rejected","The model cannot take this recorded step."],["unchecked","This step was recorded after the mismatch, \
and was not checked."]]);function en({view:t,step:e,select:n}){let{run:r}=t,s=A(()=>r.cursor(),[r]),o=et(r,s.edits(e)).filter(({variable:_})=>t.showsVariable(_)),
i=r.step(e),{accesses:u=[],kind:c=""}=i,l=r.sources.caption(i),m=i.text===r.stepName(i)?void 0:i.text,d=r.faults.filter(({start:_,end:h=1/0})=>_<=e&&e<=h),p=!!r.
sources.body(i)||i.span!==void 0||!!i.branches?.length,f=_=>{let[h,g,y]=u[_]??[];return a(I,{name:`${h??""} ${g??""}`,value:y})};return a("aside",{class:"inspec\
tor","aria-label":"Selected step",tabIndex:0,children:[e===r.finalStep&&a(He,{run:r}),a("h2",{children:["Step ",e+1,": ",r.laneName(i.lane)," ",a("code",{children:M(
r.stepName(i))})]}),l&&a("p",{class:"caption",children:[l,"."]}),!t.showsStep(e)&&a("p",{class:"muted",children:"The filters hide this step in the diagram."}),Qt.
has(c)&&a("p",{class:c==="unchecked"?"muted":"problem",children:Qt.get(c)}),m&&a("pre",{class:"reason",children:M(m)}),d.slice(-10).map(_=>a("p",{class:"fault",
children:[M(_.text),_.start<e&&` (since step ${_.start+1})`]})),r.messagesAt(e).length>0&&a(K,{title:"Messages",children:a(Zt,{run:r,step:e,select:n})}),o.length>
0&&a(K,{title:"Changes",children:a("ul",{class:"tree",children:a(F,{count:o.length,item:_=>o[_]&&a(rr,{run:r,edit:o[_]}),batch:12})})}),u.length>0&&a(K,{title:"\
Reads and writes",isCollapsed:o.length>0,children:a("ul",{class:"tree",children:a(F,{count:u.length,item:f})})}),p&&a(K,{title:"Source",children:a(Xt,{sources:r.
sources,step:i})}),r.variables.length>0&&a(K,{title:"State",children:a(Yt,{view:t,cursor:s})})]})}function rr({run:t,edit:{variable:e,path:n,action:r,before:s,after:o}}){
let i=(t.variables[e]?.name??"")+n;if(r==="remove")return a("li",{class:"remove",children:a("div",{class:"line",children:[a("span",{class:"name",children:[i," \u2212"]}),
" ",a("del",{children:P(s??"",160)})]})});let u={action:r,before:s,children:new Map,removed:[]};return a(I,{name:r==="insert"?`${i} +`:i,value:o,marks:u})}function tn({session:t,step:e}){let[n,r]=S(""),[s,o]=S();return O(()=>{let i=!0;return o(void 0),n&&t.evaluate(e,n).then(u=>{i&&o(u)}),()=>i=!1},[n,e,t.live.revision]),
a("div",{class:"evaluator",children:[a("input",{type:"text","aria-label":"Expression",placeholder:`Evaluate a TLA+ expression in the state of step ${e+1}, and p\
ress Enter`,spellcheck:!1,onKeyDown:({key:i,currentTarget:u})=>{i==="Enter"&&r(u.value.trim())}}),a("div",{role:"status","aria-label":"Value",children:s&&("erro\
r"in s?a("pre",{class:"problem",children:s.error}):a("ul",{class:"tree",children:a(I,{name:`${n} =`,value:s.value,isOpen:!0})}))})]})}function nn({run:t,step:e,session:n,palette:r}){let{choices:s=[],moreChoices:o,diagnostics:i,notice:u}=n.live,c=A(()=>t.cursor(),[t]),l=t.steps.length-1,m=d=>{let p=s[d]??
{},f=c.preview(l,p.changes??[],_=>tt(t,p,_));return l<0&&(f.name=`Initial state ${d+1}`),f.caption??=p.branches?.map(({text:_})=>_).join("; "),a("li",{children:a(
"button",{onClick:()=>n.take(d),children:a(Te,{summary:f,colour:r.series(p.lane??p.label)})})})};return a("section",{class:"live","aria-label":"Explore",children:[
a("div",{class:"controls",children:[a("h2",{children:l<0?"Pick an initial state":`Pick step ${l+2}`}),e<l&&a("button",{onClick:()=>n.back(e),children:["Go back \
to step ",e+1]}),a("button",{disabled:l<0,onClick:n.undo,children:"Undo"})]}),a("div",{role:"alert",children:[n.problem&&a("p",{class:"problem",children:n.problem}),
i&&a("pre",{class:"problem",children:i}),u&&a("p",{class:"muted",children:u})]}),a("ul",{class:"choices","aria-label":"Enabled steps",children:a(F,{count:s.length,
item:m})}),s.length===0&&a("p",{class:"muted",children:"No step is enabled."}),!!o&&a("p",{class:"muted",children:[o.toLocaleString("en")," more are enabled, bu\
t not listed."]}),l>=0&&a(tn,{session:n,step:e})]})}var or=500,on="The server does not answer. Is `mpcal-build explore` still running?";async function rn(t){let e=new URLSearchParams(location.search).get("token")??
"";try{return await(await fetch("/api",{method:"POST",headers:{"Content-Type":"application/json","X-Mpcal-Token":e},body:JSON.stringify(t)})).json()}catch{return{
error:on}}}function sn(t,e){let{live:n}=t.document,[r,s]=S(),o=U(n?.revision),i=async(c,l)=>{let m=await rn({...c,revision:l});l===o.current&&("error"in m?s(m.error):
"unchanged"in m?s(d=>d===on?void 0:d):(o.current=m.live?.revision,s(void 0),e(new ee(m))))};if(O(()=>{if(!n)return;let c=!1,l=setInterval(()=>{c||(c=!0,i({op:"p\
oll"},o.current).finally(()=>c=!1))},or);return()=>clearInterval(l)},[]),!n)return;let u=c=>{i({op:"back",step:c},n.revision)};return{live:n,problem:r,take:c=>{
i({op:"take",choice:c},n.revision)},back:u,undo:()=>{t.steps.length>0&&u(t.steps.length-2)},evaluate:(c,l)=>rn({op:"evaluate",step:c,expression:l})}}var Ie=class{constructor(e,n){this.run=e;let r=new Set(n.processes);this.variableNames=new Set(n.variables),this.columns=e.lanes.flatMap(({name:s},o)=>r.size===
0||r.has(s)?[o]:[]),this.columnOfLane=new Map(this.columns.map((s,o)=>[s,o])),this.rowOfStep=new Float64Array(e.steps.length);for(let[s,{lane:o,changes:i}]of e.
steps.entries()){let u=o===void 0||this.columnOfLane.has(o),c=this.variableNames.size===0||i?.some(([m])=>this.showsVariable(m)),l=s===0||u&&c;this.rowOfStep[s]=
l?this.rows.push(s)-1:this.rows.length-.5}}run;rows=[];columns;columnOfLane;rowOfStep;variableNames;get filtersVariables(){return this.variableNames.size>0}row(e){
return this.rowOfStep[e]??this.rows.length-.5}column(e){return e===void 0?void 0:this.columnOfLane.get(e)}showsStep(e){return Number.isInteger(this.row(e))}showsVariable(e){
return!this.filtersVariables||this.variableNames.has(this.run.variables[e]?.name??"")}move(e,n){let r=(n>0?Math.floor:Math.ceil)(this.row(e))+n;return this.rows[Math.
max(0,Math.min(this.rows.length-1,r))]??e}};var an=new WeakMap;function sr(t){let e=t.cursor();return t.steps.map((n,r)=>{let s=[t.laneName(n.lane),t.stepName(n),n.kind,n.text,t.sources.caption(n)];for(let{
text:o}of n.branches??[])s.push(o);for(let{variable:o,path:i,before:u,after:c}of e.edits(r))s.push(`${t.variables[o]?.name??""}${i}:`,P(c??u??""));for(let[,o,i]of n.
accesses??[])s.push(o,P(i));for(let{label:o,value:i,lost:u}of t.messagesAt(r))s.push(o,i===void 0?"":P(i),u===r?"lost":"");for(let{kind:o,text:i}of t.faultsAt(r))
s.push(o,i);return s.join(" ").toLowerCase()})}function ln(t,e){let n=e.toLowerCase().split(/\s+/).filter(Boolean);if(n.length===0)return[];let r=an.get(t.run)??
sr(t.run);return an.set(t.run,r),t.rows.filter(s=>n.every(o=>r[s]?.includes(o)))}function ce(t,e,n){return n>0?t.find(r=>r>e)??t[0]:t.findLast(r=>r<e)??t.at(-1)}function cn({run:t,select:e,children:n}){let{title:r,origin:s,facts:o=[]}=t.document,{summary:i,kind:u}=t.outcome;return a("header",{class:t.hasFailed?"failed":
u,children:[a("div",{class:"verdict",children:[a("h1",{children:[a("span",{class:"title",children:[r,":"]})," ",i]}),t.hasFailed&&t.steps.length>0&&a("button",{
class:"link",onClick:()=>e(t.finalStep),children:["at step ",t.finalStep+1]}),a("dl",{class:"facts",children:[["from",s],...o].map(([c,l])=>a("div",{children:[a(
"dt",{children:c})," ",a("dd",{children:l})]}))})]}),a("div",{class:"actions",children:n})]})}var ir=new Map([["ArrowDown","\u2193"],["ArrowUp","\u2191"],["ArrowLeft","\u2190"],["ArrowRight","\u2192"]]);function un({dialog:t,shortcuts:e}){return a("dialo\
g",{ref:t,"aria-labelledby":"help-title",children:[a("h2",{id:"help-title",children:"Keyboard shortcuts"}),a("table",{children:e.map(({keys:n,description:r})=>a(
"tr",{children:[a("th",{scope:"row",children:n.map(s=>a("kbd",{children:ir.get(s)??s}))}),a("td",{children:r})]}))}),a("button",{onClick:({currentTarget:n})=>n.
closest("dialog")?.close(),children:"Close"})]})}var ar=/^(Arrow|Page|Home$|End$)/;function pn(t){se(()=>{let e=n=>{let r=n.target instanceof Element?n.target:document.body;if(n.ctrlKey||n.metaKey||n.altKey||r.
closest("input:not([type=checkbox]), dialog")||ar.test(n.key)&&r.closest(".inspector, .live, .menu"))return;let s=t.find(({keys:o})=>o.includes(n.key));s&&(n.preventDefault(),
s.action())};return addEventListener("keydown",e),()=>removeEventListener("keydown",e)})}function mn(){let t=new URLSearchParams(location.hash.slice(1)),e=Number(t.get("step"));return{step:Number.isInteger(e)&&e>0?e-1:void 0,processes:t.getAll("proc\
ess"),variables:t.getAll("variable"),query:t.get("search")??""}}function lr({step:t,processes:e,variables:n,query:r}){let s=new URLSearchParams;t!==void 0&&s.set(
"step",String(t+1));for(let i of e)s.append("process",i);for(let i of n)s.append("variable",i);r&&s.set("search",r);let o=new URL(location.href);o.hash=s.toString();
try{history.replaceState(null,"",o)}catch{}}var cr=100;function fn(){let[t,e]=S(mn);return O(()=>{let n=()=>e(mn());return addEventListener("hashchange",n),()=>removeEventListener(
"hashchange",n)},[]),O(()=>{let n=location.hash,r=setTimeout(()=>{location.hash===n&&lr(t)},cr);return()=>clearTimeout(r)},[t]),[t,n=>e(r=>({...r,...n}))]}var Oe=15;function dn(t,e,n,r){let{run:s,rows:o}=t,i=l=>s.step(l).lane===s.step(e).lane,u=s.messagesAt(e);return[[["ArrowDown","j"],"Next step",()=>t.move(e,1)],
[["ArrowUp","k"],"Previous step",()=>t.move(e,-1)],[["PageDown"],`${Oe} steps forward`,()=>t.move(e,Oe)],[["PageUp"],`${Oe} steps back`,()=>t.move(e,-Oe)],[["Ho\
me"],"First step",()=>o[0]],[["End"],"Last step",()=>o.at(-1)],[["J"],"Next step of the same process",()=>o.find(l=>l>e&&i(l))],[["K"],"Previous step of the sam\
e process",()=>o.findLast(l=>l<e&&i(l))],[["ArrowLeft"],"The step that sent the received message",()=>u.find(({received:l})=>l===e)?.sent],[["ArrowRight"],"The \
step that receives the sent message",()=>u.find(({sent:l,received:m})=>l===e&&m!==void 0)?.received],[["f"],"The failure",()=>s.finalStep],[["n"],"Next match",()=>ce(
n,e,1)],[["N"],"Previous match",()=>ce(n,e,-1)]].map(([l,m,d])=>({keys:l,description:m,action:()=>r(d()??e)}))}var hn=8,rt=matchMedia("(prefers-color-scheme: dark)");function _n(){let t=document.body.dataset.vscodeThemeKind;return t?!t.endsWith("light"):rt.matches}function ur(t){
document.documentElement.dataset.theme=t?"dark":"light";let e=getComputedStyle(document.documentElement),n=o=>e.getPropertyValue(`--${o}`).trim(),r=Array.from({
length:hn},(o,i)=>n(`series-${i}`)),s=n("muted");return{background:n("background"),text:n("text"),muted:s,rule:n("rule"),accent:n("accent"),danger:n("danger"),warning:n(
"warning"),cycle:n("cycle"),series:o=>o===void 0?s:r[o%hn]??s}}function gn(){let[t,e]=S(_n);return O(()=>{let n=()=>e(_n()),r=new MutationObserver(n);return r.observe(
document.body,{attributeFilter:["data-vscode-theme-kind"]}),rt.addEventListener("change",n),()=>{r.disconnect(),rt.removeEventListener("change",n)}},[]),{palette:A(
()=>ur(t),[t]),isDark:t,toggle:()=>e(!t)}}function ot({title:t,hint:e,names:n,chosen:r,choose:s}){let o=U(null);O(()=>{let c=({target:l})=>{o.current&&!o.current.contains(l)&&(o.current.open=!1)};return addEventListener(
"pointerdown",c),()=>removeEventListener("pointerdown",c)},[]);let i=({key:c})=>{c!=="Escape"||!o.current||(o.current.open=!1,o.current.querySelector("summary")?.
focus())},u=c=>s(r.includes(c)?r.filter(l=>l!==c):[...r,c]);return n.length===0?null:a("details",{class:"menu",ref:o,onKeyDown:i,children:[a("summary",{class:r.
length>0?"active":"",children:[t,": ",r.length>0?`${r.length} of ${n.length}`:"all"]}),a("div",{role:"group","aria-label":t,children:[a("p",{class:"muted",children:e}),
n.map(c=>a("label",{children:[a("input",{type:"checkbox",checked:r.includes(c),onChange:()=>u(c)})," ",c]}))]})]})}function yn({view:t,step:e,selection:n,matches:r,searchBox:s,update:o}){let{run:i}=t,u=A(()=>[...new Set(i.variables.map(({name:f})=>f))].sort(),[i]),c=n.processes.
length+n.variables.length>0,l=r.indexOf(e)+1,m=`${r.length.toLocaleString("en")} ${r.length===1?"match":"matches"}`,d=f=>{f.key==="Enter"&&o({step:ce(r,e,f.shiftKey?
-1:1)??e}),(f.key==="Enter"||f.key==="Escape")&&f.preventDefault(),f.key==="Escape"&&document.getElementById("steps")?.focus()},p=f=>{Number.isInteger(f)&&o({step:Math.
max(1,Math.min(i.steps.length,f))-1})};return a("nav",{class:"toolbar","aria-label":"Steps and filters",children:[a("button",{"aria-label":"Previous step",onClick:()=>o(
{step:t.move(e,-1)}),children:"\u2191"}),a("button",{"aria-label":"Next step",onClick:()=>o({step:t.move(e,1)}),children:"\u2193"}),a("label",{children:["Step",
" ",a("input",{type:"number",min:1,max:i.steps.length,value:e+1,onChange:({currentTarget:f})=>p(f.valueAsNumber)},i.steps.length)," ","of ",i.steps.length.toLocaleString(
"en")]}),a(ot,{title:"Processes",hint:"Show only the steps of:",names:i.lanes.map(({name:f})=>f),chosen:n.processes,choose:f=>o({processes:f})}),a(ot,{title:"Va\
riables",hint:"Show only the steps that change:",names:u,chosen:n.variables,choose:f=>o({variables:f})}),c&&a("button",{onClick:()=>o({processes:[],variables:[]}),
children:["Clear filters (",(i.steps.length-t.rows.length).toLocaleString("en")," hidden)"]}),a("input",{type:"search",ref:s,"aria-label":"Search",placeholder:"\
Search labels, values and messages",value:n.query,onInput:({currentTarget:f})=>o({query:f.value}),onKeyDown:d}),a("output",{"aria-label":"Matches",class:"muted",
children:n.query.trim()&&(l>0?`${l.toLocaleString("en")} of ${m}`:m)})]})}function bn({initial:t}){let[e,n]=S(t),[r,s]=fn(),{processes:o,variables:i,query:u}=r,{palette:c,isDark:l,toggle:m}=gn(),d=A(()=>new Ie(e,{processes:o,variables:i}),
[e,o,i]),p=A(()=>new Le(d),[d]),f=A(()=>ln(d,u),[d,u]),_=Math.min(r.step??e.finalStep,e.steps.length-1),h=T=>s({step:T}),g=sn(e,T=>{n(T),s({step:void 0})}),y=U(
null),v=U(null),w=()=>v.current?.showModal(),k=[...dn(d,_,f,h),{keys:["/"],description:"Search",action:()=>y.current?.focus()},...g?[{keys:["u"],description:"Un\
do the last step",action:g.undo}]:[],{keys:["t"],description:"Switch the theme",action:m},{keys:["?"],description:"This list",action:w}];pn(k);let b=e.steps.length>
0;return a($,{children:[a(cn,{run:e,select:h,children:[b&&a(jt,{view:d,summaries:p,step:_,palette:c}),a("button",{onClick:m,children:l?"Light theme":"Dark theme"}),
b&&a("button",{onClick:w,children:"Keys"})]}),b&&a(yn,{view:d,step:_,selection:r,matches:f,searchBox:y,update:s}),a("main",{children:[(b||g)&&a("div",{class:"ru\
n",children:[b&&a(Dt,{view:d,summaries:p,step:_,matches:f,palette:c,select:h}),g&&a(nn,{run:e,step:_,session:g,palette:c})]}),b&&a(en,{view:d,step:_,select:h}),
!b&&!g&&a("div",{class:"inspector",children:[a(He,{run:e}),a("p",{class:"muted",children:"There are no steps to show."})]})]}),a(un,{dialog:v,shortcuts:k})]})}function pr(){let t=A(()=>new ee(JSON.parse(document.getElementById("run")?.textContent??"")),[]);return a(bn,{initial:t})}function mr(){let[t]=At();return t?a(
"p",{role:"alert",class:"problem",children:["This run cannot be shown: ",t instanceof Error?t.message:"unknown error"]}):a(pr,{})}re(a(mr,{}),document.getElementById(
"app")??document.body);})();
